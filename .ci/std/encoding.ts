/** Typed facade of `@std/encoding` over the plain JavaScript build on npm. */
import * as base64 from "npm:deno-std@1.4.0/encoding/base64.js";
import * as base64url from "npm:deno-std@1.4.0/encoding/base64url.js";
import * as hex from "npm:deno-std@1.4.0/encoding/hex.js";

type Bytes = Uint8Array<ArrayBuffer>;
type Data = ArrayBuffer | Uint8Array | string;

export const encodeHex: (data: Data) => string = hex.encodeHex;
export const decodeHex: (text: string) => Bytes = hex.decodeHex;
export const encodeBase64: (data: Data) => string = base64.encodeBase64;
export const decodeBase64: (text: string) => Bytes = base64.decodeBase64;
export const encodeBase64Url: (data: Data) => string = base64url.encodeBase64Url;
export const decodeBase64Url: (text: string) => Bytes = base64url.decodeBase64Url;
