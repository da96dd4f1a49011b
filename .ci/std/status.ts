/** Typed facade of `@std/http/status` over the plain JavaScript build on npm. */
import * as status from "npm:deno-std@1.4.0/http/status.js";

export const STATUS_TEXT: Readonly<Record<number, string>> = status.STATUS_TEXT;
