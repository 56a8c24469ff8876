# The example of the component in components/metalraft: idf.py set-target esp32c3 build flash monitor (docs/guide/firmware.md).
cmake_minimum_required(VERSION 3.16)

include($ENV{IDF_PATH}/tools/cmake/project.cmake)
project(metalraft VERSION 1.0.0)
