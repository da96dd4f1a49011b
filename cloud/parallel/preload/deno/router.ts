import dns from "node:dns";
import { localPortOf, type Target } from "../connect_arguments.ts";
import { currentRun } from "../current_run.ts";
import type { Detours, Redirection } from "../detours.ts";
import { isOwnAddress } from "../own_addresses.ts";
import { isPermitted, netPermission } from "../permissions.ts";
import { bareHost, canonicalHost } from "./hosts.ts";

const { lookup } = dns.promises;

const LOOPBACK = "127.0.0.1";
/** The names by which a list of permissions may allow our servers. */
const OWN_HOSTS = [LOOPBACK, "localhost"];

/** The host and the port of a connection. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Asks the user, if Deno would. Otherwise a "yes" to Deno's own prompt would open the way to the other program. */
function mayDial(permission: Deno.PermissionDescriptor): boolean {
  return isPermitted(permission) || Deno.permissions.requestSync(permission).state === "granted";
}

function withCanonicalHost(target: Target): Target {
  return typeof target.host === "string" ? { ...target, host: canonicalHost(target.host) } : target;
}

/** Decides where a connection goes: along its detour, and then to its worker's fork. */
export class Router implements Redirection {
  readonly #detours: Detours;
  readonly #explained = new Set<number>();

  constructor(detours: Detours) {
    this.#detours = detours;
  }

  follow(target: Target): Target | Error | undefined {
    const canonical = withCanonicalHost(target);
    const detour = this.#detours.follow(canonical);
    const port = detour instanceof Error ? undefined : localPortOf(detour ?? canonical);
    const answer = port === undefined ? undefined : currentRun()?.findFork(port);
    if (detour === undefined && (answer === undefined || isSame(answer, port))) return undefined;

    // Deno refuses what the program may not reach, as it would without us.
    const written = { host: bareHost(target.host || "localhost"), port: Number(target.port) };
    if (!target.path && !mayDial(netPermission(written.host, written.port))) return undefined;
    if (detour instanceof Error) return detour;
    if (answer !== undefined && "refusal" in answer) return new Error(answer.refusal);

    const finalPort = answer?.port ?? port!;
    const host = this.#chooseHost(written, finalPort, detour === undefined);
    return { ...detour ?? target, host, port: finalPort };
  }

  needsLookup(target: Target): boolean {
    const canonical = withCanonicalHost(target);
    return this.#detours.needsLookup(canonical) && localPortOf(canonical) === undefined;
  }

  /**
   * Returns where a connection goes instead.
   *
   * @param isTls Whether a certificate has to match the host.
   * @throws {Error} If it is refused.
   */
  route(written: Address, isTls: boolean): Address | undefined {
    const target = this.follow(written) as Address | Error | undefined;
    if (target instanceof Error) throw new Deno.errors.ConnectionRefused(target.message);
    return target && isTls && written.host === "localhost"
      ? { ...written, port: target.port }
      : target;
  }

  /** Does the same for a name that may stand for this machine, as with `127.0.0.1 db` in a hosts file. */
  async routeName(written: Address, isTls: boolean): Promise<Address | undefined> {
    if (!mayDial(netPermission(written.host, written.port))) return undefined;
    const found = await lookup(written.host, { all: true, port: written.port } as { all: true })
      .catch(() => []);
    if (!found.some(({ address }) => isOwnAddress(address))) return undefined;

    const target = this.route({ ...written, host: LOOPBACK }, false);
    return target && isTls ? { ...written, port: target.port } : target;
  }

  /**
   * Returns a name of this machine that the program may dial, or says which permission it lacks.
   *
   * @param isOnlyForked Whether the address as written is that of our server.
   */
  #chooseHost(written: Address, port: number, isOnlyForked: boolean): string {
    const host = OWN_HOSTS.find((host) => isPermitted(netPermission(host, port)));
    if (host !== undefined || this.#explained.has(port)) return host ?? LOOPBACK;

    this.#explained.add(port);
    console.error(
      `groundwork: Our server for ${written.host}:${written.port} listens on port ${port}, which ` +
        `Deno's permissions refuse. That port changes with each run, so add --allow-net=${LOOPBACK}. ` +
        `If the list is in the test's "permissions" option, or in a permission set of deno.json (-P), ` +
        `add "${LOOPBACK}" to its "net" instead.` +
        (isOnlyForked ? " To keep the list as it is, leave out groundwork's --parallel." : ""),
    );
    return LOOPBACK;
  }
}

function isSame(answer: object, port: number | undefined): boolean {
  return "port" in answer && answer.port === port;
}
