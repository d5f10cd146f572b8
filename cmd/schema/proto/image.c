/// Embeds the Protobuf module in the program.

__asm__(
    ".pushsection .rodata.spool_protobuf, \"a\"\n"
    ".globl spool_protobuf_image, spool_protobuf_image_size\n"
    "spool_protobuf_image: .incbin \"" SPOOL_PROTOBUF_MODULE
    "\"\n"
    "1: .balign 4\n"
    "spool_protobuf_image_size: .4byte 1b - spool_protobuf_image\n"
    ".popsection\n");
