/** Typed facade of `@std/ulid` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/ulid/ulid.js";

export const ulid: (seedTime?: number) => string = npm.ulid;
