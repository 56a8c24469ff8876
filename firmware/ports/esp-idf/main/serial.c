#include "serial.h"

#include <stdio.h>
#include <unistd.h>

#include "freertos/FreeRTOS.h"
#include "sdkconfig.h"

#define WAIT pdMS_TO_TICKS(20)
/* Room for the lines that are pasted while a command waits for the cluster. */
#define BUFFER_BYTES 2048
#define DELETE 0x7f

/* With ESP-IDF's default settings, a chip that has its own USB port prints both there and on the UART. So both are read. */
#if defined(CONFIG_ESP_CONSOLE_UART_DEFAULT) || defined(CONFIG_ESP_CONSOLE_UART_CUSTOM)
#include "driver/uart.h"

#define USB_WAIT 0
static bool open_uart(void) { return uart_driver_install(CONFIG_ESP_CONSOLE_UART_NUM, BUFFER_BYTES, 0, 0, NULL, 0) == ESP_OK; }
static bool read_uart(char *byte) { return uart_read_bytes(CONFIG_ESP_CONSOLE_UART_NUM, byte, 1, WAIT) == 1; }
#elif defined(CONFIG_ESP_CONSOLE_USB_SERIAL_JTAG)
#define USB_WAIT WAIT
#define open_uart() true
#define read_uart(byte) false
#else
#error "the console has to be on a UART or on USB serial JTAG: menuconfig, Channel for console output"
#endif

#if defined(CONFIG_ESP_CONSOLE_USB_SERIAL_JTAG) || defined(CONFIG_ESP_CONSOLE_SECONDARY_USB_SERIAL_JTAG)
#include "driver/usb_serial_jtag.h"

static bool open_usb(void) {
  usb_serial_jtag_driver_config_t config = USB_SERIAL_JTAG_DRIVER_CONFIG_DEFAULT();
  config.rx_buffer_size = BUFFER_BYTES;
  return usb_serial_jtag_driver_install(&config) == ESP_OK;
}
static bool read_usb(char *byte) { return usb_serial_jtag_read_bytes(byte, 1, USB_WAIT) == 1; }
#else
#define open_usb() true
#define read_usb(byte) false
#endif

/* Bytes that were typed for the line; it may have more than the buffer holds. */
static size_t length;
static bool has_prompt;

/* Echo and prompt go to standard error, which is the same device as standard output. ESP-IDF buffers it by lines. */
static void echo(const char *bytes, size_t count) {
  fwrite(bytes, 1, count, stderr);
  fflush(stderr);
  fsync(fileno(stderr));
}

const char *serial_open(void) { return open_uart() && open_usb() ? NULL : "the console's device does not open"; }

static void erase_character(const char *line, size_t capacity) {
  if (length == 0) return;
  /* The bytes that continue a character of UTF-8 go with it. */
  while (--length > 0 && length < capacity && ((unsigned char)line[length] & 0xc0u) == 0x80u) continue;
  echo("\b \b", 3);
}

bool serial_read_line(char *line, size_t capacity) {
  static const char prompt[] = "metalraft>";
  char byte;
  if (!has_prompt) echo(prompt, sizeof prompt - 1);
  has_prompt = true;
  if (!read_usb(&byte) && !read_uart(&byte)) return false;
  if (byte == '\b' || byte == DELETE) {
    erase_character(line, capacity);
    return false;
  }
  if (byte != '\r' && byte != '\n') {
    if (length < capacity) line[length] = byte;
    length++;
    echo(&byte, 1);
    return false;
  }
  if (length == 0) return false;
  echo("\n", 1);
  const bool fits = length < capacity;
  if (fits) line[length] = '\0';
  else printf("refused: the line is too long\n");
  length = 0;
  has_prompt = false;
  return fits;
}
