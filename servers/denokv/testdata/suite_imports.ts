/** The modules of `@std` that the suites of Deno KV import under other names. */
export * from "@std/assert";

/** Only the type checker gives this a meaning. */
export function assertType(): void {}
