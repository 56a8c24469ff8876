# The portable sources, for the firmware's own builds and for the ESP-IDF component.

get_filename_component(METALRAFT_FIRMWARE ${CMAKE_CURRENT_LIST_DIR}/.. ABSOLUTE)

function(metalraft_paths NAME)
  list(TRANSFORM ARGN PREPEND ${METALRAFT_FIRMWARE}/ OUTPUT_VARIABLE paths)
  set(${NAME} ${paths} PARENT_SCOPE)
endfunction()

metalraft_paths(METALRAFT_INCLUDE_DIRS include base flash frame kv aead net node settings console wasm)

# The parts that also build alone, each with its own CMakeLists.txt.
metalraft_paths(METALRAFT_PART_SOURCES
  base/configuration.c base/crc32c.c base/heap.c base/sha256.c
  flash/flash_format.c flash/flash_log.c flash/flash_recovery.c flash/flash_ring.c flash/flash_state.c flash/flash_walk.c
  frame/frame.c
  kv/kv.c kv/kv_machine.c kv/kv_reader.c
  aead/aead.c aead/aead_keys.c aead/aead_random.c aead/cipher.c)

metalraft_paths(METALRAFT_CORE_SOURCES core/core.c core/fault.c core/natives.c core/node.c)

metalraft_paths(METALRAFT_NODE_SOURCES
  net/peers.c
  node/bootstrap.c node/effects.c node/forwarder.c node/hello.c node/join.c node/members.c node/node.c node/origin.c
  node/pending.c node/room.c node/routes.c node/rpc.c node/rpc_server.c node/snapshots.c node/status.c node/wire.c
  node/machine/clock.c node/machine/deployment.c node/machine/duties.c node/machine/fetch.c node/machine/label.c
  node/machine/needs.c node/machine/slots.c node/machine/version.c
  wasm/decimal.c wasm/wasm_file.c wasm/wasm_machine.c wasm/wasm_text.c
  settings/settings.c
  console/console.c console/line.c console/report.c)

# For systems with sockets and POSIX threads.
metalraft_paths(METALRAFT_SOCKET_SOURCES net/resolver.c net/udp.c)
