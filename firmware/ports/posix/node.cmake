# A node as a process, with the key-value store or with the machine of some more sources.
function(metalraft_posix_program NAME)
  add_executable(${NAME} ports/posix/node_main.c ${ARGN})
  target_link_libraries(${NAME} PRIVATE posix_node)
  if(ARGN)
    target_compile_definitions(${NAME} PRIVATE METALRAFT_APP_MACHINE)
  endif()
endfunction()

function(metalraft_posix_node)
  metalraft_node_parts()
  add_library(posix_node STATIC ports/posix/flash_file.c ports/posix/secrets.c ${METALRAFT_SOCKET_SOURCES})
  target_compile_options(posix_node PUBLIC -Wall -Wextra -Werror)
  target_compile_definitions(posix_node PUBLIC _POSIX_C_SOURCE=200809L)
  target_link_libraries(posix_node PUBLIC mr_node metalraft pthread)

  metalraft_posix_program(metalraft-node ${METALRAFT_MACHINE_SOURCES})
  metalraft_posix_program(metalraft-node-counter examples/counter.c)
  # For the tests: it fails when it is told to (node_main.c).
  metalraft_posix_program(metalraft-node-faults)
  target_compile_definitions(metalraft-node-faults PRIVATE METALRAFT_NODE_FAULTS=1)

  # Boards in one process, on the real core, with a network that a test moves by hand (tests/firmware/in-process.test.ts).
  add_library(test_cluster STATIC node/test/cluster.c flash/test/nor_model.c)
  target_include_directories(test_cluster PUBLIC flash/test)
  target_compile_options(test_cluster PUBLIC -Wall -Wextra -Werror -pedantic)
  target_link_libraries(test_cluster PUBLIC mr_node metalraft)
  foreach(name forwarding hello identity late_snapshot routes sealed)
    string(REPLACE "_" "-" program metalraft-${name}-test)
    add_executable(${program} node/test/${name}_test.c)
    target_link_libraries(${program} PRIVATE test_cluster)
  endforeach()
endfunction()
