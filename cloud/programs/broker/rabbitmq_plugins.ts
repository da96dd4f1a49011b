/** `rabbitmq-plugins`. Those that the broker has are always on, so it changes nothing. */
import type { Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { BUILT_IN_PLUGINS } from "./plugins.ts";
import { EXIT, Management } from "./_management.ts";
import { readCommandLine, refuseUnknownPlugins } from "./syntax.ts";

export const plugins: Program = async (process) => {
  const { command, options } = readCommandLine("rabbitmq-plugins", process);
  const { operands } = options;
  if (command !== "list" && operands.length === 0) {
    throw new Failure("a plug-in is missing", EXIT.usage);
  }
  const lacking = operands.filter((name) => !BUILT_IN_PLUGINS.includes(name));

  if (command === "enable") {
    refuseUnknownPlugins(operands);
    if (!options.has("offline")) await Management.ofNode(process, options.get("node"));
    for (const name of lacking) await process.stderr.write(`${name} has no effect here\n`);
    return;
  }

  const api = await Management.ofNode(process, options.get("node"));
  if (command === "is_enabled") {
    if (lacking.length > 0) throw new Failure(`${lacking[0]} is not enabled`, EXIT.unavailable);
    return;
  }

  const { rabbitmq_version: version } = await api.call("GET", "overview");
  for (const name of BUILT_IN_PLUGINS.filter((name) => name.includes(operands[0] ?? ""))) {
    await process.stdout.write(options.has("minimal") ? `${name}\n` : `[E*] ${name} ${version}\n`);
  }
};
