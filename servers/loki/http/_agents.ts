/** The senders: their tokens and their state. */
import { detach } from "../../../_internal/detach.ts";
import { refuseLiteralSecrets } from "../../../_internal/net/literal_secret.ts";
import { digestOf, readAuthorization } from "../../../_internal/net/secret.ts";
import { checkValue } from "../../../_internal/options.ts";
import type { Clock } from "../../../_internal/time.ts";
import type { Call } from "../../series/http/internal.ts";
import { LogsError } from "../errors.ts";
import { AGENT_TIMEOUT_MS, type AgentStatus, HEADERS } from "../protocol.ts";
import type { LogApiOptions } from "./options.ts";

const MAX_AGENTS = 4_096;

function keyOf(token: string): string {
  return digestOf(token).toHex();
}

/** The tokens that can only send. */
export class AgentTokens {
  /** The agent's name by the digest of its token, so that a look-up's time reveals nothing. */
  readonly #names = new Map<string, string>();

  constructor(owner: string, { password, token, agentTokens }: LogApiOptions) {
    const refuse = (reason: string) => new TypeError(`Cannot use ${owner}: ${reason}`);
    if (agentTokens && password === undefined && token === undefined) {
      throw refuse('"agentTokens" needs a "token" too, or anyone could read the logs');
    }
    refuseLiteralSecrets(owner, { agentTokens });
    for (const [name, secret] of Object.entries(agentTokens ?? {})) {
      const key = keyOf(checkValue(owner, `agentTokens.${name}`, secret, "secret"));
      if (name === "" || this.#names.has(key) || secret === password || secret === token) {
        throw refuse(`the agent "${name}" needs a name and a token of its own`);
      }
      this.#names.set(key, name);
    }
  }

  /** Returns the name of the agent whose token a request has, if it has one. */
  nameOf(call: Call): string | undefined {
    if (this.#names.size === 0) return undefined;
    const given = readAuthorization(call.header("authorization"));
    const isKnownScheme = given && /^(?:basic|bearer|apikey)$/.test(given.scheme);
    return isKnownScheme ? this.#names.get(keyOf(given.secret)) : undefined;
  }
}

export class Agents {
  /** In the order of their last requests. */
  readonly #all = new Map<string, { -readonly [Key in keyof AgentStatus]: AgentStatus[Key] }>();

  constructor(readonly clock: Clock) {}

  /** Notes a request, also one that is refused later. Returns the agent's name, or nothing. */
  visit(call: Call, tokenName: string | undefined, address: string): string {
    const claimed = new URLSearchParams(
      `name=${call.header(HEADERS.agent).replace(/[+&]/g, encodeURIComponent)}`,
    ).get("name")!;
    const name = tokenName ?? claimed, lastSeenMs = this.clock.now();
    if (claimed !== "" && claimed !== name) {
      throw new LogsError("forbidden", `the token belongs to the agent "${name}": use that name`);
    }
    if (name.length > 256) {
      throw new LogsError("bad_data", "the agent's name is longer than 256 characters");
    }
    if (name === "") return name;
    const number = (header: string) =>
      /^\d{1,15}(?:\.\d+)?$/.test(call.header(header)) ? Number(call.header(header)) : undefined;
    const lines = this.#all.get(name)?.lines ?? 0, lagBytes = number(HEADERS.lagBytes) ?? 0;
    const clockSkewMs = Math.round((number(HEADERS.clockMs) ?? lastSeenMs) - lastSeenMs),
      key = detach(name);
    this.#all.delete(key);
    this.#all.set(key, {
      name: key,
      address,
      isConnected: true,
      lastSeenMs,
      lines,
      lagBytes,
      clockSkewMs,
    });
    if (this.#all.size > MAX_AGENTS) this.#all.delete(this.#all.keys().next().value!);
    return key;
  }

  count(name: string, lines: number): void {
    const agent = this.#all.get(name);
    if (agent) agent.lines += lines;
  }

  list(): AgentStatus[] {
    const sinceMs = this.clock.now() - AGENT_TIMEOUT_MS;
    return [...this.#all.values()].map((agent) => ({
      ...agent,
      isConnected: agent.lastSeenMs > sinceMs,
    }))
      .sort((a, b) => a.name < b.name ? -1 : 1);
  }
}
