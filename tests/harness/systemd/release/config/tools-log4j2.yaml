Configuration:
  Appenders:
    Console: { name: console, target: SYSTEM_ERR }
  Loggers:
    Root:
      level: WARN
      AppenderRef: { ref: console }
