/** The command lines of the programs that run another one. */
import { readOptions } from "../_options.ts";

/** Returns the command that a program would run, which is empty if there is none. */
export function commandOf(
  call: { readonly name: string; readonly args: readonly string[] },
): string[] {
  switch (call.name) {
    case "env": {
      const { operands } = readOptions("env", call);
      const start = operands.findIndex((operand) => !operand.includes("="));
      return start < 0 ? [] : operands.slice(start);
    }
    case "gosu":
    case "su-exec":
      return call.args.slice(1);
    case "nohup":
      return [...call.args];
    case "su": {
      const command = readOptions("su", call).get("command");
      return command === undefined ? ["bash"] : ["bash", "-c", command];
    }
    case "timeout":
      return readOptions("timeout", call).operands.slice(1);
    case "xargs":
      return readOptions("xargs", call).operands;
    default:
      return [];
  }
}
