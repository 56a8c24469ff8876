dependencies:
  # The core was tested under 2.4.3.
  espressif/wasm-micro-runtime: "~2.4.0"
  # WAMR asks for memory that can run code, by MALLOC_CAP_EXEC, which version 6 does not define unless it is configured.
  idf: ">=5.1,<6.0"
