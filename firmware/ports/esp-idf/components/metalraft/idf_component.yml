dependencies:
  idf: ">=5.1"
  espressif/wasm-micro-runtime:
    # The core was tested under 2.4.3.
    version: "~2.4.0"
