import zlib from "node:zlib";

/** Features that older versions of Node.js lack. */
export const runtimeHas = { zstd: "zstdDecompressSync" in zlib };
