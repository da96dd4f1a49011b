// Ways to build operators from others.
import type { Code } from "./code_builder.ts";
import type { Compiler, Operator } from "./compiler.ts";

/** The rows for which `test` holds. */
export function filtered({ open, next }: Operator, test: Code): Operator {
  return { open, next: (end) => `do { ${next(end)} } while (!${test});` };
}

/** Runs `statements` for each row. */
export function followedBy({ open, next }: Operator, statements: Code): Operator {
  return { open, next: (end) => next(end) + statements };
}

/** The rows of each operator in turn. */
export function concatenated(c: Compiler, operators: readonly Operator[]): Operator {
  const current = c.local(), found = c.label(), exhausted = c.label();
  const cases = operators.map(({ next }, i) =>
    `case ${i}: ${exhausted}: { ${next(`break ${exhausted};`)} break ${found}; }
    ${current}++; ${operators[i + 1]?.open ?? ""}`
  );
  return {
    open: `${current} = 0; ${operators[0]?.open ?? ""}`,
    next: (end) => `${found}: switch (${current}) { ${cases.join("")} default: ${end} }`,
  };
}

/** Opens `inner` for each row of `outer`. With `padding`, a row without a match runs it and is kept. */
export function nested(c: Compiler, outer: Operator, inner: Operator, padding?: Code): Operator {
  const isOpen = c.local(), isMatched = c.local(), found = c.label(), exhausted = c.label();
  return {
    open: `${outer.open} ${isOpen} = false;`,
    next: (end) =>
      `${found}: for (;;) {
        if (!(${isMatched} = ${isOpen})) { ${outer.next(end)} ${inner.open} }
        ${exhausted}: { ${inner.next(`break ${exhausted};`)} ${isOpen} = true; break ${found}; }
        ${isOpen} = false;
        ${padding === undefined ? "" : `if (!${isMatched}) { ${padding} break; }`}
      }`,
  };
}

/** Reads a `Spool` from its start, skipping `from` values of each row. */
export function spoolScan(c: Compiler, source: Code, slots: readonly number[], from = 0): Operator {
  const spool = c.local(), index = c.local(), row = c.local();
  const load = c.load(slots, row, from);
  return {
    open: `${spool} = ${source}; ${index} = 0;`,
    next: (end) =>
      `${c.tick()}
      ${row} = ${spool}.at(${index}) ?? (${spool}.source && (yield* ${spool}.fetch(${index})));
      if (${row} === undefined) { ${end} }
      ${index}++; ${load}`,
  };
}
