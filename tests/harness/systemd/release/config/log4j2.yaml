# Like Kafka's file, this one logs to both stdout and server.log.
Configuration:
  Appenders:
    Console:
      name: console
      PatternLayout: { pattern: "[%d] %p %m (%c)%n" }
    File:
      name: server
      fileName: "${sys:kafka.logs.dir}/server.log"
      PatternLayout: { pattern: "[%d] %p %m (%c)%n" }
  Loggers:
    Root:
      level: INFO
      AppenderRef: [{ ref: console }, { ref: server }]
