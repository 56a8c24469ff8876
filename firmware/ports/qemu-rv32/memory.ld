/*
 * Memory of the emulated board. FLASH is write-protected by start.S as flash is on a board; RAM ends where RAM_LENGTH says
 * (a symbol given to the linker), and an access after it faults. Both live in the RAM of QEMU's virt machine.
 *
 *   FLASH  code, constants, the module, initial values of .data
 *   RAM    stack (at the bottom: an overflow runs into flash and faults), .data, .bss, and the rest is the pool
 *
 * RAM_LENGTH leaves out the memory of the network: RAM is longer by what the network takes. DEVICES, another symbol, is the
 * lowest address of a device that the image uses; without it the image reaches none.
 */

ENTRY(_start)

MEMORY {
  FLASH (rx) : ORIGIN = 0x80000000, LENGTH = 1M
  RAM (rw) : ORIGIN = 0x80100000, LENGTH = RAM_LENGTH + 64K
}

PHDRS {
  code PT_LOAD FLAGS(5);
  constants PT_LOAD FLAGS(4);
  data PT_LOAD FLAGS(6);
  thread PT_TLS FLAGS(4);
}

SECTIONS {
  .text : {
    flash_start = .;
    KEEP(*(.text.start))
    *(.text .text.*)
  } >FLASH :code

  .module : ALIGN(8) {
    *(.rodata.metalraft_module)
  } >FLASH :constants

  .rodata : ALIGN(8) {
    *(.rodata .rodata.* .srodata .srodata.*)
    /* The interpreter's table of where its instructions are: constant, but not declared so. */
    *(.data.handle_table*)
  } >FLASH :constants

  .stack (NOLOAD) : ALIGN(16) {
    stack_bottom = .;
    . += STACK_LENGTH;
    stack_top = .;
  } >RAM :NONE

  .data : ALIGN(8) {
    data_start = .;
    *(.data .data.*)
    __global_pointer$ = . + 0x400;
    *(.sdata .sdata.*)
    . = ALIGN(8);
    data_end = .;
  } >RAM AT>FLASH :data
  data_load = LOADADDR(.data);
  flash_end = data_load + SIZEOF(.data);

  /* The C library's thread-local data, such as errno: there is one thread, and start.S points to this. The linker
   * gives .tbss no room of its own. */
  .tbss (NOLOAD) : ALIGN(8) {
    thread_start = .;
    *(.tbss .tbss.*)
  } >RAM :thread

  .bss (NOLOAD) : ALIGN(8) {
    bss_start = .;
    . += SIZEOF(.tbss);
    . = ALIGN(8);
    network_start = .;
    *liblwip.a:*(.sbss .sbss.* .bss .bss.* COMMON)
    *virtio_net.c.obj(.sbss .sbss.* .bss .bss.* COMMON)
    *(.bss.network_aead)
    . = ALIGN(8);
    network_end = .;
    *(.sbss .sbss.* .bss .bss.* COMMON)
    . = ALIGN(8);
    bss_end = .;
  } >RAM :NONE

  network_length = network_end - network_start;

  /* The rest of RAM: the interpreter, the module's instance and the node's arena are made in it. */
  .pool (NOLOAD) : ALIGN(16) {
    pool_start = .;
    . = ORIGIN(RAM) + RAM_LENGTH + network_length;
    pool_end = .;
  } >RAM :NONE

  flash_limit = ORIGIN(FLASH) + LENGTH(FLASH);
  ram_start = ORIGIN(RAM);
  ram_end = pool_end;
  devices_start = DEFINED(DEVICES) ? DEVICES : flash_start;

  ASSERT(pool_end - pool_start >= 4096, "RAM_LENGTH leaves no room for the pool")

  /DISCARD/ : {
    *(.comment .eh_frame .eh_frame.* .note .note.* .riscv.attributes)
    *(.init .fini .init_array* .fini_array*)
    /* Nothing sets initial values for a thread: who needs them does not link. */
    *(.tdata*)
  }
}
