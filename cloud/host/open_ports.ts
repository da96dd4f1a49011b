/** The ports on which a stack listens. Its parts open many, so the system is asked for the list. */
import { listOwnSockets } from "../drivers/socket_owners.ts";
import { ask, findRunning } from "../stack/running.ts";

const LSOF_MS = 2_000;

/** Returns the TCP ports of this process according to `lsof`, or none if that cannot run. */
export async function askLsof(): Promise<number[]> {
  const { execFile } = await import("node:child_process");
  const args = ["-a", `-p${Deno.pid}`, "-iTCP", "-sTCP:LISTEN", "-nP", "-Fn"];
  const output = await new Promise<string>((resolve) =>
    execFile("lsof", args, { timeout: LSOF_MS }, (_, stdout) => resolve(stdout))
  ).catch(() => "");
  return output.match(/(?<=:)\d+$/gm)?.map(Number) ?? [];
}

/** Returns the TCP ports on which any thread of this process listens. */
export async function listOpenPorts(): Promise<number[]> {
  if (Deno.build.os !== "linux") return await askLsof();
  return listOwnSockets().filter(({ isListening }) => isListening)
    .map(({ localPort }) => localPort);
}

/** Returns the line with the control port, and with the open ports that a table does not show. */
export function describeOtherPorts(
  ports: readonly number[],
  controlUrl: string,
  table: string,
): string {
  const control = Number(new URL(controlUrl).port);
  const shown = [control, ...table.match(/(?<=:)\d+(?=[\s/?]|$)/g)?.map(Number) ?? []];
  const others = [...new Set(ports)].filter((port) => !shown.includes(port)).sort((a, b) => a - b);
  return `Other open ports: ${[`${control} (control)`, ...others].join(", ")}`;
}

/** Adds that line to the table of the stack on a folder, if it answers. */
export async function withOtherPorts(table: string, dataDir: string): Promise<string> {
  const running = findRunning(dataDir);
  if (typeof running !== "object") return table;

  // A stack ends by itself when its last container has exited.
  const ports = await ask(running, "GET", "/ports").then((reply) => reply.json()).catch(() => {});
  return ports ? `${table}\n${describeOtherPorts(ports, running.control, table)}` : table;
}
