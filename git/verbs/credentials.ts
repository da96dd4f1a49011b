/**
 * User names and passwords for HTTP remotes.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { isAbsolute, isOutOfReach, readTextIfAny } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { runProgram, shellCommand } from "../system/program.ts";
import { type Config, parseBool } from "../config.ts";
import { GitError } from "../errors.ts";
import { httpSettings } from "../transport/http_client.ts";
import type { Credential, CredentialSource } from "../transport/http_transport.ts";
import type { Context } from "./context.ts";

/** Credentials from helpers (`credential.helper`), `GIT_ASKPASS`, or the terminal. */
export class CommandCredentials implements CredentialSource {
  readonly #context: Context;
  readonly #config: Config;

  readonly #netrc: boolean;

  /** Reads helpers from the configuration; `netrc` puts `~/.netrc` before them. */
  constructor(context: Context, config: Config, netrc = false) {
    this.#netrc = netrc;
    this.#context = context;
    this.#config = config;
  }

  #settings(url: URL, key: string): ByteString[] {
    const bare = this.#config.entries.find(({ key, value }) =>
      /^credential\.[^.]*$/.test(key) && value === undefined
    );
    if (bare !== undefined) {
      throw new GitError("invalid", `The setting '${bare.key}' needs a value`);
    }

    // Matching is that of http.<url>.*; only the section differs.
    const renamed = this.#config.entries.filter((entry) => entry.key.startsWith("credential."))
      .map((entry) => ({ ...entry, key: `http.${entry.key.slice(11)}` }));
    return httpSettings({ entries: renamed } as unknown as Config, url, key);
  }

  #helpers(url: URL): ByteString[] {
    const all = this.#settings(url, "helper");
    return all.slice(all.lastIndexOf("") + 1);
  }

  /** Whether the path belongs to what a credential is for (`credential.useHttpPath`). */
  usesPath(url: URL): boolean {
    return parseBool(this.#settings(url, "usehttppath").at(-1) ?? "false") === true;
  }

  #describe(
    url: URL,
    credential: { username?: string | undefined; password?: string | undefined },
  ): ByteString {
    const usePath = this.usesPath(url) || !/^https?:$/.test(url.protocol);
    const lines = [
      `protocol=${url.protocol.slice(0, -1)}`,
      `host=${url.host}`,
      ...(usePath ? [`path=${percentDecoded(url.pathname.replace(/^\/+/, ""))}`] : []),
      ...(credential.username === undefined ? [] : [`username=${credential.username}`]),
      ...(credential.password === undefined ? [] : [`password=${credential.password}`]),
    ];
    if (lines.some((line) => line.includes("\r"))) {
      throw new GitError("unsafe", "A credential may not contain a carriage return");
    }
    if (lines.some((line) => /[\n\0]/.test(line))) {
      throw new GitError("unsafe", "A credential may not contain a line break");
    }
    return encodeText(lines.map((line) => `${line}\n`).join(""));
  }

  #run(helper: ByteString, action: string, input: ByteString): string {
    const line = helper.startsWith("!")
      ? helper.slice(1)
      : isAbsolute(helper)
      ? helper
      : `git credential-${helper}`;
    const { stdout } = runProgram(shellCommand(line, action), { input, stdout: "capture" });
    return new TextDecoder().decode(stdout);
  }

  #ask(question: string): string | undefined {
    const program = this.#context.env.get("GIT_ASKPASS") ?? this.#config.get("core.askpass") ??
      this.#context.env.get("SSH_ASKPASS");
    if (program !== undefined && program !== "") {
      const { code, stdout } = runProgram([program, encodeText(question)], { stdout: "capture" });
      return code === 0 ? new TextDecoder().decode(stdout).replace(/\r?\n$/, "") : undefined;
    }
    if (
      this.#context.env.get("GIT_TERMINAL_PROMPT") === "0" || !currentProcess().isTerminal("stdin")
    ) {
      return undefined;
    }
    return prompt(question) ?? undefined;
  }

  // deno-lint-ignore require-await
  async fill(url: URL, username: string | undefined): Promise<Credential | undefined> {
    let user = username ?? this.#settings(url, "username").map(decodeText).at(-1);
    const netrc = `${this.#context.env.get("HOME")}/.netrc`;
    const stored = this.#netrc && !isOutOfReach(netrc)
      ? netrcCredential(
        readTextIfAny(netrc) ?? "",
        url.hostname,
        user,
      )
      : undefined;
    if (stored !== undefined) return stored;
    let password: string | undefined;
    for (const helper of this.#helpers(url)) {
      const answer = this.#run(helper, "get", this.#describe(url, { username: user }));
      for (const line of answer.split("\n")) {
        if (line.startsWith("username=")) user = line.slice(9);
        else if (line.startsWith("password=")) password = line.slice(9);
        else if (line === "quit=1" || line === "quit=true") return undefined;
      }
      if (user !== undefined && password !== undefined) return { username: user, password };
    }
    user ??= this.#ask(`Username for '${url.origin}': `);
    if (user === undefined) return undefined;
    const named = new URL(url.origin);
    named.username = user;
    password ??= this.#ask(`Password for '${named.href.replace(/\/$/, "")}': `);
    return password === undefined ? undefined : { username: user, password };
  }

  // deno-lint-ignore require-await
  async approve(url: URL, credential: Credential): Promise<void> {
    for (const helper of this.#helpers(url)) {
      this.#run(helper, "store", this.#describe(url, credential));
    }
  }

  // deno-lint-ignore require-await
  async reject(
    url: URL,
    credential: { username?: string | undefined; password?: string | undefined },
  ): Promise<void> {
    for (const helper of this.#helpers(url)) {
      this.#run(helper, "erase", this.#describe(url, credential));
    }
  }
}

/** A word or a comment. A password may begin with `#`. */
const NETRC_TOKEN = /"(?<quoted>(?:[^"\\]|\\.)*)"|(?<comment>#(?<!\spassword\s+#).*)|\S+/g;

/** The entry of a `.netrc` for a host, and for a user if one is named. */
function netrcCredential(
  text: ByteString,
  host: string,
  user: string | undefined,
): Credential | undefined {
  const body = decodeText(text).replace(/^\s*#.*|^macdef(?:.+\n)*/gm, "");
  const words = [...body.matchAll(NETRC_TOKEN)]
    .filter(({ groups }) => groups!.comment === undefined)
    .map((token) => token.groups!.quoted?.replace(/\\(.)/g, "$1") ?? token[0]);
  const entries: Record<string, string | undefined>[] = [{}];
  for (let key = words.shift(); key !== undefined; key = words.shift()) {
    if (key === "machine" || key === "default") {
      entries.push({ machine: key === "default" ? host : words.shift()?.toLowerCase() });
    } else entries.at(-1)![key] = words.shift();
  }
  const { login = user, password } =
    entries.find(({ machine, login }) => machine === host && (!user || !login || login === user)) ??
      {};
  return login === undefined || password === undefined ? undefined : { username: login, password };
}

/** A part of a URL without its escapes; as it is where they are malformed. */
export function percentDecoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
