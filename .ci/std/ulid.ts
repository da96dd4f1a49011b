/** Typed facade of `@std/ulid` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/ulid/mod.js";

export const ulid: (seedTime?: number) => string = npm.ulid;
export const monotonicUlid: (seedTime?: number) => string = npm.monotonicUlid;
export const decodeTime: (ulid: string) => number = npm.decodeTime;
