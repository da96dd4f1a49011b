/** The file of `@std` that declares a name. A barrel would make Deno download its whole package. */

/** Packages that are imported by their barrel in the source. */
const BARREL = /^@std\/[\w-]+$|^@std\/path\/posix$/;

/** Names that do not have a file of their own. */
const SHARED_FILES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "@std/encoding": {
    decodeBase64: "base64",
    decodeBase64Url: "base64url",
    decodeHex: "hex",
    encodeBase64: "base64",
    encodeBase64Url: "base64url",
    encodeHex: "hex",
  },
  "@std/html": { escape: "entities", unescape: "entities" },
  "@std/path": { DELIMITER: "constants", globToRegExp: "glob-to-regexp", SEPARATOR: "constants" },
};

export function isStdBarrel(specifier: string): boolean {
  return BARREL.test(specifier);
}

/** Returns the specifier of the file with a name of a barrel, such as `@std/path/from-file-url`. */
export function stdFileOf(barrel: string, name: string): string {
  const file = SHARED_FILES[barrel]?.[name] ??
    name.replaceAll(/(?<=[a-z\d])[A-Z]/g, "-$&").toLowerCase();
  return `${barrel}/${file}`;
}
