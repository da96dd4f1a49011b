/** Marks a built-in codec, which has `write()` and `read()`. A program's codec may use those names otherwise. */
export const DIRECT: unique symbol = Symbol("direct codec");
