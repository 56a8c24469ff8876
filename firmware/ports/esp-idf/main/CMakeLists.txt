# The example. It names no components that it requires, because ESP-IDF gives all of them to `main`, and their names differ
# between its versions.
idf_component_register(
  SRCS commands.c led.c main.c member.c pins.c serial.c stored_settings.c wifi.c
  INCLUDE_DIRS .)
