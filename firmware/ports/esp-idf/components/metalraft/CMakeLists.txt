# The component: the portable firmware, and its task and partition. `metalraft machine build --component` writes it with all that it
# needs. Otherwise it works from its directory in a built clone of MetalRaft.

set(machine "")
if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/modules)
  include(${CMAKE_CURRENT_LIST_DIR}/firmware/cmake/sources.cmake)
  set(module ${CMAKE_CURRENT_LIST_DIR}/modules/metalraft.wasm)
  file(GLOB machine ${CMAKE_CURRENT_LIST_DIR}/modules/machine/*.wasm)
  set(METALRAFT_TRANSLATED ${CMAKE_CURRENT_LIST_DIR}/modules)
elseif(EXISTS ${CMAKE_CURRENT_LIST_DIR}/../../../../cmake/sources.cmake)
  include(${CMAKE_CURRENT_LIST_DIR}/../../../../cmake/sources.cmake)
  set(module ${METALRAFT_FIRMWARE}/../build/metalraft.wasm)
else()
  message(FATAL_ERROR "This copy of MetalRaft's component lacks the firmware. "
    "Write a whole one: npx metalraft machine build MACHINE.ts --component components/metalraft")
endif()

idf_component_register(
  SRCS calls.c flash_partition.c member_task.c replica.c
    ${METALRAFT_PART_SOURCES} ${METALRAFT_CORE_SOURCES} ${METALRAFT_NODE_SOURCES} ${METALRAFT_SOCKET_SOURCES}
  INCLUDE_DIRS include ${METALRAFT_FIRMWARE}/include
  PRIV_INCLUDE_DIRS ${METALRAFT_INCLUDE_DIRS}
  PRIV_REQUIRES esp_partition esp_timer lwip mbedtls pthread vfs)

# menuconfig does not start after an error here, so the messages name the file of the settings.
idf_build_get_property(sdkconfig SDKCONFIG)

if(CONFIG_NEWLIB_NANO_FORMAT OR CONFIG_LIBC_NEWLIB_NANO_FORMAT)
  message(FATAL_ERROR "MetalRaft prints 64-bit numbers, which the nano format lacks: "
    "remove the lines with NEWLIB_NANO_FORMAT=y from ${sdkconfig} and from sdkconfig.defaults")
endif()

if(NOT EXISTS ${module})
  message(FATAL_ERROR "${module} is not there: make it with npm run build, in MetalRaft's directory")
endif()

if(CONFIG_METALRAFT_ENGINE_WASM2C)
  set(engine wasm2c)
elseif(CONFIG_METALRAFT_ENGINE_HYBRID AND CONFIG_WAMR_INTERP_FAST)
  set(engine hybrid)
elseif(CONFIG_METALRAFT_ENGINE_HYBRID)
  set(engine hybrid-classic)
elseif(CONFIG_WAMR_INTERP_FAST)
  set(engine fast)
else()
  set(engine classic)
endif()

if(NOT engine STREQUAL "wasm2c")
  set(remedy "write the component with --engine wasm2c, or in a clone set CONFIG_METALRAFT_ENGINE_WASM2C=y in ${sdkconfig}")
  if(NOT CONFIG_WAMR_ENABLE_INTERP)
    message(FATAL_ERROR "MetalRaft needs WAMR's interpreter. Without the component manager, add a checkout of WAMR 2.4 to "
      "EXTRA_COMPONENT_DIRS. Or do without WAMR: ${remedy}")
  endif()
  # The component manager adds this requirement by itself. A checkout has the name of its directory.
  idf_build_get_property(wamr BUILD_COMPONENTS)
  list(FILTER wamr INCLUDE REGEX "wasm-micro-runtime|wamr|WAMR")
  idf_component_optional_requires(PRIVATE ${wamr})
  include(${CMAKE_CURRENT_LIST_DIR}/wamr_flags.cmake)
  foreach(component ${wamr})
    idf_component_get_property(library ${component} COMPONENT_LIB)
    metalraft_add_wamr_flags(${library})
  endforeach()
  if(NOT CONFIG_METALRAFT_MEMORY_IN_POOL)
    target_compile_definitions(${COMPONENT_LIB} PRIVATE METALRAFT_RESERVES_MEMORY=1)
  endif()
endif()

include(${METALRAFT_FIRMWARE}/cmake/engine.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/machine_sizes.cmake)
if(NOT "${CONFIG_METALRAFT_MACHINE_FILE}" STREQUAL "")
  if(METALRAFT_TRANSLATED)
    message(FATAL_ERROR "This component has its own machine, ${machine}: remove CONFIG_METALRAFT_MACHINE_FILE from ${sdkconfig}")
  endif()
  idf_build_get_property(project_dir PROJECT_DIR)
  get_filename_component(machine "${CONFIG_METALRAFT_MACHINE_FILE}" ABSOLUTE BASE_DIR ${project_dir})
endif()
if(machine)
  set(hint "make it with metalraft machine build, or change CONFIG_METALRAFT_MACHINE_FILE in ${sdkconfig}")
  if(NOT EXISTS ${machine} OR IS_DIRECTORY ${machine})
    message(FATAL_ERROR "${machine} is not there: ${hint}")
  endif()
  metalraft_embed(${COMPONENT_LIB} metalraft_machine_file ${machine})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${machine})
  metalraft_machine_sizes(${machine} sizes)
  if(NOT sizes)
    message(FATAL_ERROR "${machine} is not a machine: ${hint}")
  endif()
  get_filename_component(name ${machine} NAME)
  target_compile_definitions(${COMPONENT_LIB} PRIVATE "MACHINE_NAME=\"${name}\"" ${sizes})
endif()
metalraft_engine(${COMPONENT_LIB} ${engine} ${module} ${machine})

# Also in a project that is built for debugging, where a commit would take half as long again.
target_compile_options(${COMPONENT_LIB} PRIVATE -O2)
