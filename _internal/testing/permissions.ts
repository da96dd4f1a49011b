/** The mark of tests that need permissions. Plain `deno test` grants none, and ignores those tests. */

const PERMISSIONS = ["read", "write", "net", "env", "run", "sys", "ffi"] as const;

type Body = Deno.TestDefinition["fn"];

/** The forms of `Deno.test()` that the project uses. */
interface Register {
  (definition: Deno.TestDefinition): void;
  (options: Omit<Deno.TestDefinition, "fn">, fn: Body): void;
  (name: string, fn: Body): void;
  (name: string, options: Omit<Deno.TestDefinition, "name" | "fn">, fn: Body): void;
}

/** Whether the tests run with `-A`, as in every task, or on Node.js. */
export const IS_ALLOWED: boolean = PERMISSIONS.every((name) =>
  Deno.permissions.querySync({ name }).state === "granted"
);

/**
 * `ifAllowed.test()` is `Deno.test()` with `-A`, and `Deno.test.ignore()` without.
 *
 * It is not a third argument or a plain function, since `deno fmt` keeps a long name on the first
 * line only in a call of `test()` with two arguments.
 */
export const ifAllowed: { readonly test: Register } = {
  // A getter, since the runner of batches gives each file a `Deno.test()` of its own.
  get test() {
    return IS_ALLOWED ? Deno.test : Deno.test.ignore;
  },
};
