/** The upstreams of a route, as their names resolve from time to time. */

import { messageOf } from "../../_internal/message_of.ts";
import { hostnameOf, isIp } from "../../_internal/net/address.ts";
import { deadline, type Timer } from "../../_internal/time.ts";
import { resolveBySystem } from "../http_client/internal.ts";
import { STRATEGIES } from "./_balancer.ts";
import type { Environment } from "./_environment.ts";
import type { RouteSettings, Target } from "./_settings.ts";
import { Upstream } from "./_upstream.ts";

const LOOKUP_TIMEOUT_MS = 10_000;
const MAX_ADDRESSES = 256;

/** `localhost` is one server, whichever of its addresses that listens on. */
function hasName({ origin }: Target): boolean {
  return origin.hostname !== "localhost" && !isIp(hostnameOf(origin));
}

export class UpstreamGroup {
  members: readonly Upstream[] = [];
  readonly #settings: RouteSettings;
  readonly #environment: Environment;
  #timer: Timer | undefined;
  #isRetired = false;
  /** The group that a reload has put in its place, which has the choice for requests that still run. */
  #heir: UpstreamGroup | undefined;

  constructor(settings: RouteSettings, environment: Environment) {
    this.#settings = settings;
    this.#environment = environment;
  }

  /** Looks up the names, now and at intervals. `before` are the members so far, or before a reload. */
  async refresh(before: readonly Upstream[]): Promise<void> {
    const { targets, resolveIntervalMs } = this.#settings;
    const addresses = await Promise.all(targets.map((target) => this.#addressesOf(target, before)));
    if (this.#isRetired) return;
    const members = targets.flatMap((target, index) =>
      addresses[index]!.map((address) => this.#memberFor(target, address, before))
    );
    for (const member of this.members) if (!members.includes(member)) member.retire();
    this.members = members;
    if (targets.some(hasName)) {
      this.#timer = this.#environment.clock.after(resolveIntervalMs, () => this.refresh(members));
    }
  }

  async #addressesOf(target: Target, before: readonly Upstream[]): Promise<(string | undefined)[]> {
    if (!hasName(target)) return [undefined];
    const { resolve = resolveBySystem } = this.#environment.options;
    try {
      const found = await deadline(
        Promise.resolve(resolve(target.origin.hostname)),
        LOOKUP_TIMEOUT_MS,
        () => Promise.reject(new Error(`no answer in ${LOOKUP_TIMEOUT_MS} ms`)),
      );
      if (found.length === 0) throw new Error("the name has no address");
      return [...new Set(found)].sort().slice(0, MAX_ADDRESSES);
    } catch (error) {
      this.#environment.log("warn", "upstream's name is not resolved", {
        upstream: target.url,
        reason: messageOf(error),
      });
      // The servers have probably outlived the resolver.
      return before.filter((each) => each.target.url === target.url).map(({ address }) => address);
    }
  }

  #memberFor(target: Target, address: string | undefined, before: readonly Upstream[]): Upstream {
    const same = before.find((each) => each.target.url === target.url && each.address === address);
    if (same?.target === target) return same;
    return new Upstream(target, address, this.#settings, this.#environment, same);
  }

  /** Chooses an upstream that was not tried yet: a healthy one, else a backup, else an ejected one. */
  pick(key: string | undefined, tried: readonly Upstream[]): Upstream | undefined {
    if (this.#heir !== undefined) return this.#latest().pick(key, tried);
    const { balance, circuitBreaker } = this.#settings;
    const left = tried.length === 0
      ? this.members
      : this.members.filter((each) => !tried.some(({ id }) => id === each.id));
    let candidates = left.filter(({ health, target }) => health.isAvailable && !target.backup);
    if (candidates.length === 0) candidates = left.filter(({ health }) => health.isAvailable);
    if (candidates.length === 0 && !circuitBreaker.failFast) {
      candidates = left.filter(({ health }) => health.state !== "down");
    }
    return candidates.length === 0 ? undefined : STRATEGIES[balance](candidates, key);
  }

  #latest(): UpstreamGroup {
    let group = this.#heir!;
    while (group.#heir !== undefined) group = group.#heir;
    return group;
  }

  retire(heir: UpstreamGroup | undefined): void {
    this.#heir = heir;
    this.#isRetired = true;
    this.#timer?.cancel();
    for (const member of this.members) member.retire();
    // A long request holds on to this group, and through it to all later ones.
    if (heir !== undefined) this.members = [];
  }
}
