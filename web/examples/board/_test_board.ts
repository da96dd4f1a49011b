/** A board, an OIDC provider and a browser for tests. `deno task test` starts the servers. */
import { JobQueue } from "@groundwork/std/orm/jobs";
import { sharedMail } from "@groundwork/std/testing";
import { serve } from "@groundwork/std/web/server";
import assert from "node:assert/strict";
import { OAuth2Server } from "oauth2-mock-server";
import { createApp } from "./app.tsx";
import { openDatabase } from "./database.ts";

export const PASSWORD = "correct horse";
export const inbox = sharedMail();

export interface Board extends AsyncDisposable {
  url: string;
  /** Runs the jobs that are due. No worker does, so a test decides when. */
  runJobs(): Promise<unknown>;
}

/** Sets environment variables until the result is disposed of. */
export function setEnv(variables: Record<string, string>): Disposable {
  const stack = new DisposableStack();
  for (const [name, value] of Object.entries(variables)) {
    const old = Deno.env.get(name);
    stack.defer(() => old === undefined ? Deno.env.delete(name) : Deno.env.set(name, old));
    Deno.env.set(name, value);
  }
  return stack;
}

/** Starts the board on a free port. The tests share a database, and each has its own users. */
export async function startBoard(variables: Record<string, string> = {}) {
  await using stack = new AsyncDisposableStack();
  const { db, pool } = await openDatabase();
  stack.use(db);

  const server = stack.use(serve({ port: 0 }, (request, info) => app.fetch(request, info)));
  const url = new URL(server.url).origin;
  stack.use(setEnv({ APP_URL: url, OIDC_ISSUER: "", WEBHOOK_URL: "", ...variables }));
  const jobs = new JobQueue();
  const app = createApp({ db, pool, jobs });
  stack.defer(async () => void await jobs.runDue(db));
  return Object.assign(stack.move(), { url, db, pool, jobs, runJobs: () => jobs.runDue(db) });
}

/** Starts a provider that logs everyone in with these claims. */
export async function startProvider(claims: Record<string, unknown>) {
  const server = new OAuth2Server();
  await server.issuer.keys.generate("RS256");
  await server.start(0, "127.0.0.1");
  server.issuer.url = `http://127.0.0.1:${server.address().port}`;
  server.service.on("beforeTokenSigning", ({ payload }) => Object.assign(payload, claims));

  const variables = {
    OIDC_ISSUER: server.issuer.url,
    OIDC_CLIENT_ID: "board",
    OIDC_CLIENT_SECRET: crypto.randomUUID(),
  };
  return { variables, [Symbol.asyncDispose]: () => server.stop() };
}

type Fields = Record<string, string | File>;

function unescapeUrl(attribute: string): string {
  return attribute.replaceAll("&amp;", "&");
}

/** A browser with cookies, which follows redirects. */
export class Visitor {
  readonly #board: Board;
  readonly name: string;
  readonly email: string;
  cookies = new Map<string, string>();

  constructor(board: Board, name: string) {
    this.#board = board;
    this.name = name;
    this.email = `${name.toLowerCase()}-${crypto.randomUUID()}@example.com`;
  }

  get #cookie(): string {
    return [...this.cookies.values()].join("; ");
  }

  /** Gets a page, or posts a form. */
  async send(address: string, fields?: Fields, origin = this.#board.url): Promise<Page> {
    const url = new URL(address, this.#board.url);
    const body = new FormData();
    for (const [name, value] of Object.entries(fields ?? {})) body.set(name, value);
    const response = await fetch(url, {
      ...fields && { method: "POST", body },
      headers: { accept: "text/html", cookie: this.#cookie, origin },
      redirect: "manual",
    });

    const { status, headers } = response;
    const text = await response.text();
    for (const cookie of headers.getSetCookie()) {
      this.cookies.set(cookie.split("=")[0], cookie.split(";")[0]);
    }
    const location = headers.get("location");
    if (location !== null) return await this.send(new URL(location, url).href);
    return { path: url.pathname, query: url.search, status, headers, text };
  }

  /** Opens a page, and posts `fields` with the hidden fields of its first form, or of `action`. */
  async submit(address: string, fields: Fields = {}, action?: string): Promise<Page> {
    const { path, text } = await this.send(address);
    const start = action ? text.indexOf(`action="${action}"`) : 0;
    const form = text.slice(start, text.indexOf("</form>", start));
    const inputs = form.matchAll(/type="hidden" name="(?<name>\w+)" value="(?<value>[^"]*)"/g);
    const hidden = Array.from(inputs, ({ groups }) => [groups!.name, unescapeUrl(groups!.value)]);
    return await this.send(action ?? path, { ...Object.fromEntries(hidden), ...fields });
  }

  /** Opens a page, and returns the address of its link with this text. */
  async findLink(address: string, label: string): Promise<string> {
    const { text } = await this.send(address);
    return unescapeUrl(new RegExp(`href="([^"]+)">${label}<`).exec(text)![1]);
  }

  /** Returns the link of the next mail with this subject. */
  async receiveLink(subject: string): Promise<string> {
    await this.#board.runJobs();
    return (await inbox.waitForMessage({ to: this.email, subject })).links[0];
  }

  logIn(password = PASSWORD): Promise<Page> {
    return this.submit("/login", { email: this.email, password });
  }

  /** Asks to sign up, and returns the mailed link. */
  async requestSignUp(): Promise<string> {
    await this.submit("/signup", { email: this.email });
    return await this.receiveLink("Verify your address");
  }

  /** Signs up, which also logs in. */
  async signUp(): Promise<this> {
    const form = { name: this.name, password: PASSWORD };
    assert.equal((await this.submit(await this.requestSignUp(), form)).path, "/");
    return this;
  }

  /** Creates an organization, and returns its id and the path of its board. */
  async createOrganization(name: string): Promise<{ id: string; path: string }> {
    const { text } = await this.submit("/new", { name });
    const id = new RegExp(`href="/boards/(\\w+)">${name}<`).exec(text)![1];
    return { id, path: `/boards/${id}` };
  }

  /** Opens a board's WebSocket. `closed` resolves to all that it has received. */
  async listen(path: string) {
    const headers = { cookie: this.#cookie };
    const socket = new WebSocket(`${this.#board.url}${path}/live`, { headers });
    const received: string[] = [];
    socket.onmessage = ({ data }) => received.push(data);
    const closed = new Promise<string[]>((resolve) => socket.onclose = () => resolve(received));
    const isOpen = await new Promise((resolve) => {
      socket.onopen = () => resolve(true);
      socket.onerror = () => resolve(false);
    });
    return { isOpen, closed };
  }
}

export interface Page {
  path: string;
  query: string;
  status: number;
  headers: Headers;
  text: string;
}
