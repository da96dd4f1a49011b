/** The servers and the command in a network namespace, where every port is free. */
import { spawnSync } from "node:child_process";
import { isDeno } from "../../_internal/runtime.ts";
import { readProc } from "../drivers/socket_owners.ts";
import { commandOf } from "../stack/launch.ts";
import { shellWord } from "../stack/program.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

/** Is set for the process that starts inside the namespace. */
const INSIDE_VARIABLE = "GROUNDWORK_IN_OWN_NETWORK";
/** Is set for that process alone, to the taken ports that have made the run move. */
const LEFT_PORTS_VARIABLE = "GROUNDWORK_LEFT_PORTS";
const LOOPBACK_UP = 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up';
/** A Unix socket belongs to no network, so those of database servers are covered. */
const SERVER_SOCKET = /\.s\.PGSQL\.\d+$|redis|valkey|keydb|mysql|mariadb|mongo/;
const UNSHARE = ["unshare", "--net", "--mount"];

/** Root can use the first. The second keeps a user's id, and drops the rights that it has gained. */
function listCommands(sockets: readonly string[]): string[][] {
  const covers = sockets.map(shellWord).map((path) =>
    `{ [ ! -S ${path} ] || mount --bind /dev/null ${path}; }`
  );
  const setUp = [LOOPBACK_UP, ...covers].join(" && ");
  return [
    [...UNSHARE, "sh", "-c", `${setUp} && exec "$@"`, "sh"],
    [
      ...[...UNSHARE, "--map-current-user", "--keep-caps", "sh", "-c"],
      ...[`${setUp} && exec setpriv --ambient-caps=-all --inh-caps=-all "$@"`, "sh"],
    ],
  ];
}

/**
 * Returns the words that start a program in a new network, if this system allows that.
 *
 * @param named The paths of further sockets of servers.
 */
export function findNetworkCommand(named: readonly string[] = []): readonly string[] | undefined {
  if (process.platform !== "linux") return undefined;

  const open = readProc("net/unix").match(/(?<= )\/.*/g) ?? [];
  const sockets = new Set([...open.filter((path) => SERVER_SOCKET.test(path)), ...named]);
  return listCommands([...sockets]).find(([program, ...args]) =>
    spawnSync(program!, [...args, "true"], { stdio: "ignore" }).status === 0
  );
}

export function isInOwnNetwork(): boolean {
  return process.env[INSIDE_VARIABLE] !== undefined;
}

/** Returns the taken ports from which this run has moved away. A run that its command starts gets none. */
export function takeLeftPorts(): number[] {
  const ports = process.env[LEFT_PORTS_VARIABLE]?.match(/\d+/g) ?? [];
  delete process.env[LEFT_PORTS_VARIABLE];
  return ports.map(Number);
}

/** Runs this process's command again in a new network, and returns its exit code. */
export async function runInOwnNetwork(
  run: (argv: readonly string[], env: Record<string, string>) => Promise<number>,
  command: readonly string[] | undefined = findNetworkCommand(),
  leftPorts: readonly number[] = [],
): Promise<number> {
  if (command === undefined) {
    throw new Error(
      "Cannot make a network for --own-network. It needs Linux, the programs unshare and ip, " +
        "and the right to make user namespaces.",
    );
  }

  const own = isDeno()
    ? [...commandOf(new URL(Deno.mainModule)), ...Deno.args]
    : [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { [INSIDE_VARIABLE]: "1", [LEFT_PORTS_VARIABLE]: leftPorts.join(",") };
  return await run([...command, ...own], env);
}
