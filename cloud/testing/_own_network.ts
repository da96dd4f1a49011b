/** `run --own-network`: the servers and the command in a network namespace, where every port is free. */
import { spawnSync } from "node:child_process";
import { isDeno } from "../../_internal/runtime.ts";
import { commandOf } from "../stack/launch.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

/** Is set for the process that starts inside the namespace. */
const INSIDE_VARIABLE = "GROUNDWORK_IN_OWN_NETWORK";
const LOOPBACK_UP = 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up';
/** Root can use the first. The second keeps a user's id, and drops the rights that it has gained. */
const COMMANDS: readonly (readonly string[])[] = [
  ["unshare", "--net", "sh", "-c", `${LOOPBACK_UP} && exec "$@"`, "sh"],
  [
    ...["unshare", "--net", "--map-current-user", "--keep-caps", "sh", "-c"],
    ...[`${LOOPBACK_UP} && exec setpriv --ambient-caps=-all --inh-caps=-all "$@"`, "sh"],
  ],
];

/** Returns the words that start a program in a new network, if this system allows that. */
export function findNetworkCommand(): readonly string[] | undefined {
  if (process.platform !== "linux") return undefined;
  return COMMANDS.find(([program, ...args]) =>
    spawnSync(program!, [...args, "true"], { stdio: "ignore" }).status === 0
  );
}

export function isInOwnNetwork(): boolean {
  return process.env[INSIDE_VARIABLE] !== undefined;
}

/** Runs this process's command again in a new network, and returns its exit code. */
export async function runInOwnNetwork(
  run: (argv: readonly string[], env: Record<string, string>) => Promise<number>,
): Promise<number> {
  const command = findNetworkCommand();
  if (command === undefined) {
    throw new Error(
      "Cannot make a network for --own-network. It needs Linux, the programs unshare and ip, " +
        "and the right to make user namespaces.",
    );
  }

  const own = isDeno()
    ? [...commandOf(new URL(Deno.mainModule)), ...Deno.args]
    : [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  return await run([...command, ...own], { [INSIDE_VARIABLE]: "1" });
}
