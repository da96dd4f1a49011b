/** Typed facade of `@std/encoding` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/encoding/mod.js";

type Bytes = Uint8Array<ArrayBuffer>;
type Data = ArrayBuffer | Uint8Array | string;

export type Uint8Array_ = Bytes;
export type Ascii85Standard = "Adobe" | "btoa" | "RFC 1924" | "Z85";
export interface DecodeAscii85Options {
  standard?: Ascii85Standard;
}
export interface EncodeAscii85Options extends DecodeAscii85Options {
  delimiter?: boolean;
}

export const encodeHex: (data: Data) => string = npm.encodeHex;
export const decodeHex: (text: string) => Bytes = npm.decodeHex;
export const encodeBase64: (data: Data) => string = npm.encodeBase64;
export const decodeBase64: (text: string) => Bytes = npm.decodeBase64;
export const encodeBase64Url: (data: Data) => string = npm.encodeBase64Url;
export const decodeBase64Url: (text: string) => Bytes = npm.decodeBase64Url;
export const encodeBase32: (data: Data) => string = npm.encodeBase32;
export const decodeBase32: (text: string) => Bytes = npm.decodeBase32;
export const encodeBase58: (data: Data) => string = npm.encodeBase58;
export const decodeBase58: (text: string) => Bytes = npm.decodeBase58;
export const encodeAscii85: (data: Data, options?: EncodeAscii85Options) => string =
  npm.encodeAscii85;
export const decodeAscii85: (text: string, options?: DecodeAscii85Options) => Bytes =
  npm.decodeAscii85;
export const encodeVarint: (
  value: bigint | number,
  target?: Uint8Array,
  offset?: number,
) => [Bytes, number] = npm.encodeVarint;
export const decodeVarint: (bytes: Uint8Array, offset?: number) => [bigint, number] =
  npm.decodeVarint;
export const decodeVarint32: (bytes: Uint8Array, offset?: number) => [number, number] =
  npm.decodeVarint32;
export const MaxUint64: bigint = npm.MaxUint64;
export const MaxVarintLen32: number = npm.MaxVarintLen32;
export const MaxVarintLen64: number = npm.MaxVarintLen64;
