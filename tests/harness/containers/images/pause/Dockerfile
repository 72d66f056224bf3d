# Idles: the sandbox of a pod, or an application that only has to exist.
FROM kraft-bridge-test/runtime:1
CMD ["sh", "-c", "trap exit TERM; sleep inf & wait"]
