// @ts-nocheck: tests need no type annotations
/** A Git host and an LFS server that fail as a case says, and clones and pushes through nginx. */
import { assert } from "@std/assert";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { LFS_MEDIA_TYPE } from "../../git/lfs/pointer.ts";
import { ENV } from "../../git/tests/_test_support.ts";
import { createGitHost } from "../../git/transport/host.ts";
import { NO_RESPONSE } from "../../git/transport/http_rules.ts";
import { faultTaker, runOriginal, WORDS } from "./_test_comparison.ts";
import { hangUp, startSites } from "./_test_nginx.ts";

const basic = (pair) => `Basic ${btoa(pair)}`;
const HELPER = '[credential]\nhelper = "!f() { echo username=ada; echo password=kept; }; f"\n';

/** The forms of login: what the user has, and the header that the server wants. */
export const LOGINS = {
  "none": {},
  "user and password": { inUrl: "ada:s3cret@", wanted: basic("ada:s3cret") },
  "token": { inUrl: "TOKEN@", wanted: basic("TOKEN:") },
  "token and colon": { inUrl: "TOKEN:@", wanted: basic("TOKEN:") },
  "token as password": { inUrl: ":TOKEN@", wanted: basic(":TOKEN") },
  "bare percent sign": { inUrl: "a:100%@", wanted: basic("a:100%") },
  "escapes": { inUrl: "a%40b:%2F%E9@", wanted: basic("a@b:/\xe9") },
  "helper": { config: HELPER, wanted: basic("ada:kept") },
  "user and helper": { inUrl: "ada@", config: HELPER, wanted: basic("ada:kept") },
  "netrc": { netrc: "machine 127.0.0.1 login ada password rc\n", wanted: basic("ada:rc") },
  "header": { config: "[http]\nextraHeader = Authorization: Bearer T\n", wanted: "Bearer T" },
  "wrong password": { inUrl: "ada:wrong@", wanted: basic("ada:s3cret") },
};

/** The kinds of stores, by what they ask of an upload. */
export const STORES = {
  "the host": { isOwn: true },
  "GitLab": { isOwn: true, header: { "Transfer-Encoding": "chunked", "Authorization": "Job 1" } },
  "S3": { isSigned: true },
  "S3 on the host's address": { isOwn: true, isSigned: true },
  "S3 after a redirect": { isOwn: true, isSigned: true, isRedirected: true },
};

const FILES = { "a.bin": "a".repeat(3000), "b.bin": "b".repeat(200_000) };
const hashOf = (content) => createHash("sha256").update(content).digest("hex");
const LFS_CONFIG = `[filter "lfs"]\nprocess = git-lfs filter-process\nrequired = true\n`;

function refusal({ status, retryAfter }, isJson) {
  if (status === NO_RESPONSE) return hangUp();
  const headers = {
    "content-type": isJson ? LFS_MEDIA_TYPE : "text/plain; charset=utf-8",
    ...(status === 401 && { "www-authenticate": 'Basic realm="git"' }),
    ...(retryAfter !== undefined && { "retry-after": `${retryAfter}` }),
  };
  return new Response(isJson ? JSON.stringify({ message: WORDS }) : WORDS, { status, headers });
}

/** Answers a request, unless a fault does so in its place or after it. */
async function withFault(fault, isJson, respond) {
  if (fault?.status === undefined) return await respond();
  if (fault.isLate) await (await respond()).bytes();
  return refusal(fault, isJson);
}

function lfsServer(scene, take, addresses, objects) {
  const { isOwn, isSigned, isRedirected, header } = STORES[scene.store ?? "the host"];

  function batch(site, { operation, objects: asked }) {
    const expiry = take("expiry");
    const kind = isRedirected ? "moved" : isSigned ? "signed" : "objects";
    const query = expiry ? "?expired" : "";
    const entries = asked.map(({ oid, size }) => {
      if (operation === "upload" && objects.has(oid)) return { oid, size };
      const action = {
        href: `http://${addresses[isOwn ? 0 : 1]}/${site}/${kind}/${oid}${query}`,
        ...(operation === "upload" && { header }),
        ...expiry?.fields,
      };
      const verify = { href: `http://${addresses[0]}/${site}/verify` };
      const actions = { [operation]: action, ...(operation === "upload" && { verify }) };
      return { oid, size, authenticated: isSigned, actions };
    });
    return Response.json({ objects: entries }, { headers: { "content-type": LFS_MEDIA_TYPE } });
  }

  function transfer(request, body, site, kind, oid) {
    const { method, headers, url } = request;
    if (kind === "moved") {
      const location = `http://${addresses[1]}/${site}/signed/${oid}${new URL(url).search}`;
      return new Response(null, { status: 307, headers: { location } });
    }
    if (url.endsWith("?expired")) return refusal({ status: 403 });
    if (kind === "signed" && headers.has("x-transfer-encoding")) return refusal({ status: 501 });
    const hasPassword = headers.get("authorization")?.startsWith("Basic");
    if (kind === "signed" && hasPassword) return refusal({ status: 400 });

    const fault = take("object");
    return withFault(fault, true, () => {
      if (method === "PUT") {
        objects.set(oid, body);
        return new Response(null);
      }

      const content = objects.get(oid);
      if (!fault?.isCut) return new Response(content);
      const half = ReadableStream.from([content.subarray(0, content.length / 2)]);
      return new Response(half, { headers: { "content-length": `${content.length}` } });
    });
  }

  return {
    /** Whether a request has what it needs without the user's login. */
    admits: (kind, { headers }) =>
      kind === "signed" || kind === "moved" ||
      headers.get("authorization") === header?.Authorization,
    respond(request, body, site, kind, oid) {
      const json = () => JSON.parse(new TextDecoder().decode(body));
      if (request.url.endsWith("/locks/verify")) return refusal({ status: 404 }, true);
      if (kind === "r.git") return withFault(take("batch"), true, () => batch(site, json()));
      if (kind !== "verify") return transfer(request, body, site, kind, oid);
      return withFault(take("verify"), true, () => new Response(null));
    },
  };
}

async function gitResponse(host, request, body, take, scene) {
  const { method, url, headers } = request;
  const isAdvertisement = method === "GET";
  if (url.includes("/old.git/")) {
    const location = url.replace("/old.git/", "/r.git/");
    return new Response(null, { status: scene.redirect, headers: { location } });
  }

  const fault = take(isAdvertisement ? "refs" : "service");
  return await withFault(fault, false, async () => {
    const response = await host(
      new Request(url, { method, headers, ...(body.length && { body }) }),
    );
    const type = response.headers.get("content-type");
    const changed = isAdvertisement ? scene.refsType : scene.serviceType;
    return new Response(response.body, {
      status: response.status,
      headers: { "content-type": changed?.replace("TYPE", type) ?? type },
    });
  });
}

/** Makes the repositories that each run copies: `work`, `full.git` and `empty.git`. */
async function makeTemplates(root, hasLfs) {
  const env = { ...ENV, PATH: Deno.env.get("PATH"), HOME: root };
  const git = async (...args) => {
    const { isFinished, message } = await runOriginal("git", args, { cwd: root, env });
    assert(isFinished, message);
  };
  await git("init", "--template=", "-b", "main", "work");
  for (const [name, content] of Object.entries(FILES)) {
    writeFileSync(`${root}/work/${name}`, content);
  }
  if (hasLfs) writeFileSync(`${root}/work/.gitattributes`, "*.bin filter=lfs -text\n");
  await git("-C", "work", "-c", "filter.lfs.clean=git-lfs clean %f", "add", ".");
  await git("-C", "work", "-c", "core.hooksPath=/dev/null", "commit", "-m", "First");
  await git("clone", "--template=", "--bare", "work", "full.git");
  await git("init", "--template=", "--bare", "-b", "main", "empty.git");

  rmSync(`${root}/work/.git/hooks`, { recursive: true, force: true });
  mkdirSync(`${root}/hooks`);
  writeFileSync(`${root}/hooks/pre-push`, '#!/bin/sh\ngit-lfs pre-push "$@"\n', { mode: 0o755 });
}

const textOf = (path) => existsSync(path) ? readFileSync(path, "utf8") : undefined;

/** Starts the servers, and returns them with the function that runs a case. */
export async function startGitServers({ hasLfs }) {
  const folder = temporaryFolder();
  const root = folder.path;
  await makeTemplates(root, hasLfs);
  const host = createGitHost({ root, authorize: () => true });
  const sites = await startSites();

  async function run(scene, driver) {
    const { inUrl = "", config = "", netrc = "", wanted } = LOGINS[scene.login ?? "none"];
    const isPush = scene.operation === "push";
    const take = faultTaker(scene.faults ?? []);
    const stored = isPush ? [] : Object.values(FILES);
    const objects = new Map(stored.map((text) => [hashOf(text), new TextEncoder().encode(text)]));
    const lfs = lfsServer(scene, take, sites.addresses, objects);

    const site = sites.add((request, body) => {
      const [, site, kind, oid] = new URL(request.url).pathname.split("/");
      const isLfs = !kind.endsWith(".git") || request.url.includes("/info/lfs/");
      const isKnown = wanted === undefined || request.headers.get("authorization") === wanted;
      if (!isKnown && !lfs.admits(kind, request)) return refusal({ status: 401 }, isLfs);
      return isLfs
        ? lfs.respond(request, body, site, kind, oid)
        : gitResponse(host, request, body, take, scene);
    });

    const home = `${root}/${site}`;
    const work = `${home}/work`;
    cpSync(`${root}/${isPush ? "empty" : "full"}.git`, `${home}/r.git`, { recursive: true });
    if (isPush) cpSync(`${root}/work`, work, { recursive: true });
    const plugin = hasLfs && !driver ? `${LFS_CONFIG}[core]\nhooksPath = ${root}/hooks\n` : "";
    const pace = scene.hasShortPauses ? '[lfs "transfer"]\nmaxRetryDelay = 1\n' : "";
    writeFileSync(`${home}/config`, config + plugin + pace);
    writeFileSync(`${home}/.netrc`, netrc);

    const url = `http://${inUrl}${sites.addresses[0]}/${site}/${scene.redirect ? "old" : "r"}.git`;
    const env = {
      ...ENV,
      PATH: Deno.env.get("PATH"),
      HOME: home,
      GIT_CONFIG_GLOBAL: `${home}/config`,
    };
    const args = isPush ? ["-C", work, "push", url, "main"] : ["clone", url, work];
    const outcome = driver
      ? await driver.call(scene.operation, { url, folder: work, env })
      : await runOriginal("git", args, { cwd: home, env });

    const data = isPush
      ? {
        main: textOf(`${home}/r.git/refs/heads/main`),
        objects: [...objects].map(([oid, content]) => [oid, hashOf(content)]).sort(),
      }
      : Object.keys(FILES).map((name) => hashOf(textOf(`${work}/${name}`) ?? ""));
    // After a 422, git-lfs pushes the commits without the object, and exits with 0.
    const hasLost = hasLfs && outcome.isFinished && objects.size < Object.keys(FILES).length;
    return hasLost
      ? { isFinished: false, isWrong: true, message: "an object is missing" }
      : { ...outcome, data };
  }

  return {
    run,
    async [Symbol.asyncDispose]() {
      await sites[Symbol.asyncDispose]();
      folder[Symbol.dispose]();
    },
  };
}
