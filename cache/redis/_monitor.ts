/** MONITOR: every command as a line of text. */
import type { Client } from "./_client.ts";
import type { Command } from "./_command.ts";
import type { Engine } from "./_engine.ts";
import { FLAG } from "./_flags.ts";

const ESCAPES: Record<number, string> = {
  10: "\\n",
  13: "\\r",
  9: "\\t",
  7: "\\a",
  8: "\\b",
  34: '\\"',
  92: "\\\\",
};

/** Bytes in double quotes with escapes, as MONITOR and DEBUG show them. */
export function quote(text: string): string {
  let quoted = '"';
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    quoted += ESCAPES[code] ??
      (code >= 32 && code < 127 ? text[i] : `\\x${code.toString(16).padStart(2, "0")}`);
  }
  return quoted + '"';
}

/** Shows a command to the clients that run MONITOR. */
export function showToMonitors(
  engine: Engine,
  client: Client,
  command: Command,
  args: readonly string[],
): void {
  if ((command.flags & (FLAG.skipMonitor | FLAG.admin)) !== 0) return;
  const secret = command.name === "auth" || command.name === "hello";
  const micros = String(Math.floor(engine.now % 1000) * 1000).padStart(6, "0");
  let line = `+${Math.floor(engine.now / 1000)}.${micros} [${client.db.index} ${
    client.transport?.peer ?? "lua"
  }]`;
  args.forEach((arg, i) => line += ` ${quote(secret && i > 0 ? "(redacted)" : arg)}`);
  line += "\r\n";
  for (const monitor of engine.monitors) {
    if (monitor !== client) engine.output.pushRaw(monitor, line);
  }
}
