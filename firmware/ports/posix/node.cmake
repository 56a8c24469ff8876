# The node as a process.
function(metalraft_posix_node)
  metalraft_node_parts()
  # The second is for the tests: it fails when it is told to (node_main.c).
  foreach(program metalraft-node metalraft-node-faults)
    add_executable(${program}
      ports/posix/node_main.c settings/flags.c net/udp.c ports/posix/flash_file.c
      ports/posix/secrets.c)
    target_compile_options(${program} PRIVATE -Wall -Wextra -Werror)
    target_compile_definitions(${program} PRIVATE _POSIX_C_SOURCE=200809L)
    target_link_libraries(${program} PRIVATE mr_node metalraft)
  endforeach()
  target_compile_definitions(metalraft-node-faults PRIVATE METALRAFT_NODE_FAULTS=1)

  # Boards in one process, on the real core, with a network that a test moves by hand (tests/firmware/in-process.test.ts).
  foreach(name late_snapshot sealed)
    string(REPLACE "_" "-" program metalraft-${name}-test)
    add_executable(${program} node/test/${name}_test.c node/test/cluster.c flash/test/nor_model.c)
    target_include_directories(${program} PRIVATE flash/test)
    target_compile_options(${program} PRIVATE -Wall -Wextra -Werror -pedantic)
    target_link_libraries(${program} PRIVATE mr_node metalraft)
  endforeach()
endfunction()
