/** Joins the arguments of any overload of `Deno.test()`, or of a test's `step()`. */
export function definitionOf(args: unknown[]): Deno.TestDefinition {
  const fn = args.find((argument) => typeof argument === "function");
  const name = args.find((argument) => typeof argument === "string") ?? fn?.name;
  const options = args.find((argument) => typeof argument === "object");
  return { name, fn, ...options } as Deno.TestDefinition;
}
