/**
 * A wiki in a bare Git repository. People edit it in a browser, or clone `/git/wiki.git` and push.
 * Edits of one page are merged, and a conflict returns to the editor with markers.
 *
 * Usage: `deno task script git/examples/wiki/wiki.ts FOLDER`
 *
 * @internal
 * @module
 */
import { App, csrf, HttpError, secureHeaders, serve } from "../../../web/mod.ts";
import { basicAuth } from "../../../web/middleware/mod.ts";
import { Git, GitError } from "../../mod.ts";
import { createGitHost } from "../../transport/host.ts";
import { pageUrl } from "./markup.ts";
import { isPageName, Pages } from "./pages.ts";
import { blameView, editView, historyView, pageView } from "./views.ts";

/** Options of {@linkcode createWiki}. */
export interface WikiOptions {
  /** The folder that holds `wiki.git`, which is created if it is missing. */
  root: string;
  /** Passwords by name. Each user may read and write, in a browser and with Git. */
  users: Readonly<Record<string, string>>;
}

const CONFIG = { "user.name": "Wiki", "user.email": "wiki@wiki.invalid" };
const COMMIT_ID = /^[0-9a-f]{40}$/;
const OVERLAP = "Someone else has changed the same lines. Choose between the marked versions.";
const GONE = "Someone else has deleted or replaced this page. Save again to keep your text.";

/** The status for each cause that is not the server's fault. Damage stays a 500. */
const STATUSES = [["not_found", 404], ["exists", 409], ["unsafe", 400], ["locked", 503]] as const;

function pageName(name: string): string {
  if (!isPageName(name)) throw new HttpError(400, "Not a valid page name");
  return name;
}

function commitId(text: string): string {
  if (!COMMIT_ID.test(text)) throw new HttpError(400, "Not a valid version");
  return text;
}

/** Reads a form, and returns a lookup of its fields, all of which are required. */
async function readForm(request: Request): Promise<(name: string) => string> {
  const fields = new URLSearchParams(await request.text());
  return (name) => {
    const value = fields.get(name);
    if (value === null) throw new HttpError(400, `The field "${name}" is missing`);
    // A browser sends each line break as CRLF.
    return value.replaceAll("\r\n", "\n");
  };
}

/** Gives the failures of a call their HTTP status. */
async function withStatus<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call;
  } catch (error) {
    const known = STATUSES.find(([cause]) => error instanceof GitError && error.is(cause));
    throw known ? new HttpError(known[1]) : error;
  }
}

/** Creates the wiki's app. */
export async function createWiki({ root, users }: WikiOptions): Promise<App<{ username: string }>> {
  const options = { config: CONFIG, bare: true, initialBranch: "main" };
  const pages = await Pages.open(await Git.init(`${root}/wiki.git`, options));
  // The login below covers the host too.
  const host = createGitHost({ root, basePath: "/git", authorize: () => true });

  const app = new App<{ username: string }>();
  app.use(secureHeaders(), basicAuth({ users, realm: "Wiki" }), csrf());
  app.all("/git/wiki.git/*", (c) => host(c.req));
  app.get("/", (c) => c.redirect(pageUrl("Home")));

  app.get("/pages/:name", async (c) => {
    const name = pageName(c.param("name"));
    const version = c.query("version");
    const { text } = await withStatus(pages.read(name, version ? commitId(version) : "HEAD"));
    return c.html(
      pageView(name, text, await pages.backlinks(name)),
      text === undefined ? 404 : 200,
    );
  });

  app.get("/pages/:name/edit", async (c) => {
    const name = pageName(c.param("name"));
    const { version, text = "" } = await pages.read(name);
    return c.html(editView(name, text, version));
  });

  app.post("/pages/:name", async (c) => {
    const name = pageName(c.param("name"));
    const field = await readForm(c.req);
    const change = { user: c.get("username"), base: commitId(field("base")) };
    const conflict = await withStatus(pages.save(name, field("text"), change));
    if (conflict === undefined) return c.redirect(pageUrl(name), 303);

    const { version, merged } = conflict;
    return c.html(editView(name, merged ?? field("text"), version, merged ? OVERLAP : GONE), 409);
  });

  app.post("/pages/:name/rename", async (c) => {
    const field = await readForm(c.req);
    const [name, newName] = [pageName(c.param("name")), pageName(field("to"))];
    const change = { user: c.get("username"), base: commitId(field("base")) };
    if (await withStatus(pages.rename(name, newName, change))) {
      throw new HttpError(409, "Someone else has renamed or deleted this page, or taken the name");
    }
    return c.redirect(pageUrl(newName), 303);
  });

  app.get("/pages/:name/history", async (c) => {
    const name = pageName(c.param("name"));
    const skip = Number(c.query("skip") ?? 0);
    if (!Number.isSafeInteger(skip) || skip < 0) throw new HttpError(400, "Not a valid position");
    return c.html(historyView(name, await pages.history(name, skip, c.req.signal), skip));
  });

  app.get("/pages/:name/blame", async (c) => {
    const name = pageName(c.param("name"));
    return c.html(blameView(name, await withStatus(pages.blame(name, c.req.signal))));
  });

  app.post("/revert/:commit", async (c) => {
    const conflicts = await withStatus(
      pages.revert(commitId(c.param("commit")), c.get("username")),
    );
    if (conflicts.length > 0) {
      throw new HttpError(409, `Later edits are in the way, in ${conflicts.join(", ")}`);
    }
    return c.redirect("/", 303);
  });

  return app;
}

if (import.meta.main) {
  const password = crypto.randomUUID().slice(0, 8);
  const users = { ada: password, bob: password };
  const wiki = await createWiki({ root: Deno.args[0] ?? "wiki", users });
  const server = serve({ hostname: "127.0.0.1", port: 8000, signals: true }, wiki);
  console.log(`The wiki is at ${server.url}. Log in as ada or bob, password ${password}`);
  await server.finished;
}
