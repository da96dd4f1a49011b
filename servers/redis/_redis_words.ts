/** What the commands of Redis need before their code is loaded. */

export const SUMMARIES: Readonly<Record<"serve" | "repair", string>> = {
  serve: "Run the server.",
  repair: "Make damaged files loadable with the data that is left.",
};
const SEVERAL_WORDS =
  /^--(?:save|replicaof|slaveof|bind|client-output-buffer-limit|.*-values|.*-percentiles)$/;

/** Makes one value of the words after a flag such as `--save`, which redis-server takes as several. */
export function joinValues(args: readonly string[]): readonly string[] {
  const joined: string[] = [];
  for (const arg of args) {
    const flag = joined.at(-2) ?? "";
    const isNewName = flag === "--rename-command" && !joined.at(-1)!.includes(" ");
    const continues = SEVERAL_WORDS.test(flag) && /^-?[\d:*][\w.:%*]*(?<!\.conf)$/.test(arg);
    joined.push(isNewName || continues ? `${joined.pop()} ${arg || '""'}` : arg);
  }
  return joined;
}
