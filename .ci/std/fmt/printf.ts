/** Typed facade of `@std/fmt/printf` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/fmt/printf.js";

export const sprintf: (format: string, ...values: unknown[]) => string = npm.sprintf;
export const printf: (format: string, ...values: unknown[]) => void = npm.printf;
