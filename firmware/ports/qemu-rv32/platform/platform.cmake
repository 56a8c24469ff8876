# The platform for WAMR's build (its SHARED_PLATFORM_CONFIG): the include directories and PLATFORM_SHARED_SOURCE.

include_directories(${CMAKE_CURRENT_LIST_DIR} ${SHARED_DIR}/platform/include)
set(PLATFORM_SHARED_SOURCE ${CMAKE_CURRENT_LIST_DIR}/platform.c)
