import type { Compiled } from "./_program.ts";

/** Compiling costs as much as about this many evaluations, and a schema may be made for one request. */
export const CALLS_BEFORE_COMPILING = 16;

/** Returns a function that decides nothing at first, and is compiled once it has been called often. */
export function whenHot<Result>(compile: () => Compiled<Result> | undefined): Compiled<Result> {
  let calls = 0;
  let compiled: Compiled<Result> | undefined;
  return (value) => {
    if (compiled === undefined && ++calls === CALLS_BEFORE_COMPILING) compiled = compile();
    return compiled?.(value);
  };
}
