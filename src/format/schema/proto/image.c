/// Embeds the Protobuf module in the program. Without a module, the image is empty.

#ifdef SPOOL_PROTOBUF_MODULE
#define SPOOL_PROTOBUF_BYTES ".incbin \"" SPOOL_PROTOBUF_MODULE "\"\n"
#else
#define SPOOL_PROTOBUF_BYTES ""
#endif

__asm__(
    ".pushsection .rodata.spool_protobuf, \"a\"\n"
    ".globl spool_protobuf_image, spool_protobuf_image_size\n"
    "spool_protobuf_image:\n" SPOOL_PROTOBUF_BYTES
    "1: .balign 4\n"
    "spool_protobuf_image_size: .4byte 1b - spool_protobuf_image\n"
    ".popsection\n");
