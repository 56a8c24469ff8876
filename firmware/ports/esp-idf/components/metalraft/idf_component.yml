dependencies:
  idf: ">=5.1"
  espressif/wasm-micro-runtime:
    # The core was tested under 2.4.3.
    version: "~2.4.0"
    # WAMR asks for memory that can run code, by MALLOC_CAP_EXEC, which version 6 does not define unless it is configured.
    rules:
      - if: "idf_version <6.0"
