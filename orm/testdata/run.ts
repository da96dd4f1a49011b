/** Runs a program, and returns its output. It throws if the program fails. */
export async function run(
  command: string,
  args: string[],
  options: Deno.CommandOptions = {},
): Promise<string> {
  const output = await new Deno.Command(command, {
    args,
    stdout: "piped",
    stderr: "piped",
    ...options,
  }).output();
  // What is not piped cannot be read.
  const read = (name: "stdout" | "stderr"): string =>
    options[name] === "null" ? "" : new TextDecoder().decode(output[name]);
  if (!output.success) {
    throw new Error(`${command} failed: ${read("stdout")}${read("stderr")}`);
  }
  return read("stdout");
}
