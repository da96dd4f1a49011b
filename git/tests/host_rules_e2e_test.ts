// @ts-nocheck: tests need no type annotations
/** Who may push what to a host, beside `git http-backend` with the same rules. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { serve } from "../../web/server/mod.ts";
import { withProcess } from "../_process.ts";
import { Git } from "../git.ts";
import { env } from "../methods/_test_repositories.ts";
import { accessRules, createGitHost } from "../transport/host.ts";
import { testWithGit } from "./_test_workshop.ts";

const LOOPBACK = { port: 0, hostname: "127.0.0.1" };
const REPOSITORIES = ["app", "café", "a+b", "a@b", "日本", "my app", "R&D"];
const BRANCHES = ["dev", "größe", "geheim-ü", "日本語", "team/é", "🙂", "Ã¶"];
/** Refs outside `refs/heads/`. Git refuses those with only one part after `refs/`. */
const OTHER_REFS = ["refs/main", "refs/x", "refs/stash", "refs/größe", "refs/x/y"];

function host(root, options) {
  const process = { cwd: root, env: { ...env, PATH: Deno.env.get("PATH"), HOME: root } };
  return serve(LOOPBACK, withProcess(process, () => createGitHost({ root, ...options })));
}

/** Serves a folder with `git http-backend`. A web server has checked the login of any user. */
function backend(root) {
  return serve(LOOPBACK, async (request) => {
    const { pathname, search } = new URL(request.url);
    const [user] = atob(request.headers.get("authorization")?.slice(6) ?? "").split(":");
    const body = await request.bytes();
    const child = new Deno.Command("git", {
      args: ["http-backend"],
      stdin: "piped",
      stdout: "piped",
      stderr: "null",
      env: {
        ...env,
        ...user && { REMOTE_USER: user },
        GIT_PROJECT_ROOT: root,
        GIT_HTTP_EXPORT_ALL: "1",
        REQUEST_METHOD: request.method,
        PATH_INFO: decodeURIComponent(pathname),
        QUERY_STRING: search.slice(1),
        CONTENT_TYPE: request.headers.get("content-type") ?? "",
        CONTENT_LENGTH: String(body.length),
      },
    }).spawn();
    const [{ stdout }] = await Promise.all([
      child.output(),
      ReadableStream.from([body]).pipeTo(child.stdin).catch(() => {}),
    ]);

    const [head] = new TextDecoder().decode(stdout).split("\r\n\r\n");
    return new Response(stdout.slice(head.length + 4), {
      status: Number(/^Status: (\d+)/m.exec(head)?.[1] ?? 200),
      headers: { "content-type": /^Content-Type: (.*)/m.exec(head)?.[1] ?? "text/plain" },
    });
  });
}

const hook = (name, script) =>
  `printf '#!/bin/sh\\n%s\\n' '${script}' > hooks/${name}; chmod +x hooks/${name}`;

/** Rules about a ref, as a script for Git's repository. Ours gets `options`, or else the same script. */
const RULES = [
  (ref) => ({
    script: hook("update", `test "$1" != ${ref}`),
    options: { update: (_, { name }) => name === ref ? "geschützt" : undefined },
  }),
  (ref) => ({
    script: `git config --add transfer.hideRefs ${ref}`,
    options: { hideRef: (_, name) => name === ref },
  }),
  () => ({
    script: hook("pre-receive", 'test "$GIT_PUSH_OPTION_0" != später'),
    options: { preReceive: (_, __, { options }) => options[0] === "später" ? "no" : undefined },
  }),
  (ref) => ({
    script: hook("update", `test "$1" != ${ref} -o "$REMOTE_USER" = ada`),
    options: {
      update: (_, { name }, { user }) => name === ref && user !== "ada" ? "no" : undefined,
    },
  }),
  (ref) => ({ script: hook("update", `test "$1" != ${ref}`) }),
  (ref) => ({ script: hook("pre-receive", `! grep -qF " ${ref}"`) }),
  (ref) => ({
    script: `git config --add receive.hideRefs ${ref}; ${
      hook("pre-receive", `! grep -qF " ${ref}"`)
    }`,
  }),
  (ref) => ({ script: hook("reference-transaction", `! grep -qF " ${ref}"`) }),
  (ref) => ({
    script: `git config receive.procReceiveRefs ${ref}; ${hook("proc-receive", "false")}`,
  }),
  (ref) => ({ script: `git config receive.procReceiveRefs 'm!:${ref}'` }),
  () => ({ script: "git config receive.denyDeletes true" }),
  () => ({ script: "git config receive.denyNonFastForwards true" }),
];

function drawCase(seed) {
  const random = randomIntegers(seed);
  const pick = (list) => list[random(list.length)];
  const start = random(BRANCHES.length);
  const refs = [0, 1, 2].map((at) => `refs/heads/${BRANCHES[(start + at) % BRANCHES.length]}`);
  const existing = refs.filter(() => random(3) > 0);
  const sources = (ref) => existing.includes(ref) ? ["main", "+main~2", ""] : ["main"];
  return {
    name: `${pick(REPOSITORIES)}.git`,
    existing,
    // Each rule has its turn, also among few seeds.
    rule: RULES[seed % RULES.length](pick(refs)),
    user: pick(["ada", "ada", "bob", "bob", "bob", "bob", undefined]),
    hooks: pick([true, true, true, undefined]),
    words: [...pick([[], [], ["--atomic"]]), "-o", pick(["später", "jetzt"])],
    refspecs: refs.map((ref) => `${pick(sources(ref))}:${ref}`)
      .concat(random(2) === 0 ? `main:${pick(OTHER_REFS)}` : []),
  };
}

testWithGit("the host accepts nothing that Git's refuses (seeded)", async ({ root, sh }) => {
  await sh(`git clone -q --bare --template= up start.git; mkdir start.git/hooks
    git -C start.git config receive.advertisePushOptions true; cd up; save a three`);
  await using theirs = backend(`${root}/theirs`);
  const outcomes = new Set();

  // In 43, `reference-transaction` refuses the first of three refs.
  for (
    const seed of drawSeeds([...Array.from({ length: RULES.length * 2 }, (_, at) => at + 1), 43])
  ) {
    const { name, existing, rule, user, hooks, words, refspecs } = drawCase(seed);
    await sh(`rm -rf ours theirs; mkdir ours theirs; cp -R start.git 'ours/${name}'
      for ref in ${existing.join(" ")}; do git -C 'ours/${name}' update-ref $ref main; done
      cp -R 'ours/${name}' theirs; (cd 'theirs/${name}'; ${rule.script})
      cd 'ours/${name}'; ${rule.options ? ":" : rule.script}`);
    const authorize = accessRules(`ada pw write *\nbob pw write '${name}'`);
    const isGuarded = user !== undefined || rule.options !== undefined;
    await using ours = host(`${root}/ours`, {
      hooks,
      ...rule.options,
      ...isGuarded && { authorize },
    });

    const login = user ? `-c http.extraHeader='Authorization: Basic ${btoa(`${user}:pw`)}'` : "";
    const changes = async (side, { url }) => {
      const list = `git -C '${side}/${name}' for-each-ref --format='%(refname) %(objectname)'`;
      const text = await sh(`${list} > before
        git -C up ${login} push ${words.join(" ")} ${url}/${encodeURIComponent(name)} \
          ${refspecs.join(" ")} >&2 || :
        ${list} | diff before - | grep '^[<>]' || :`);
      return text.split("\n").filter(Boolean);
    };
    const [actual, allowed] = [await changes("ours", ours), await changes("theirs", theirs)];

    // Ours may refuse more if it has not been told about hooks. So may an atomic push, of which
    // Git 2.39 applies the rest when one ref is hidden.
    const mayRefuseMore = !(hooks || rule.options) ||
      (words.includes("--atomic") && rule.script.includes("hideRefs"));
    if (!mayRefuseMore) assertEquals(actual, allowed, `seed ${seed}`);
    else assert(actual.every((line) => allowed.includes(line)), `seed ${seed}`);
    outcomes.add(actual.length > 0);
  }
  if (IS_SHORT_FORM) assertEquals(outcomes.size, 2);
});

testWithGit("a host without `authorize` only reads", async ({ root, sh }) => {
  await using server = host(root, {});

  assertStringIncludes(await sh(`git ls-remote ${server.url}/up`), "refs/heads/main");
  assertStringIncludes(await sh(`! git -C up push ${server.url}/up main:new 2>&1`), "authorize");
  assertThrows(() => createGitHost({ root, create: true }), TypeError, "authorize");
});

testWithGit("the host hides, lists and answers in text", async ({ root, sh }) => {
  await sh("git clone -q --bare up 'café&.git'; git -C 'café&.git' branch geheim-ü");
  await using server = host(root, {
    list: true,
    authorize: () => true,
    hideRef: (_, name) => name === "refs/heads/geheim-ü",
    update(_, __, { say }) {
      say("Prüfung\n");
      return "Größe → 日本";
    },
  });
  const url = `'${server.url}/caf%C3%A9&.git'`;

  assertEquals(await sh(`git ls-remote --heads ${url} | cut -f2`), "refs/heads/main");
  const said = await sh(`! git -C up push ${url} main:new "main:$(printf 'gr\\366')" 2>&1`);
  for (const text of ["Prüfung", "(Größe → 日本)", "not UTF-8"]) assertStringIncludes(said, text);
  assertStringIncludes(await (await fetch(`${server.url}/`)).text(), "café&amp;.git");
});

testWithGit("`preReceive` reads the commits that it refuses", async ({ root, sh }) => {
  const id = await sh("git clone -q --bare up app.git; cd up; save a three; git rev-parse HEAD");
  let seen;
  await using server = host(root, {
    authorize: accessRules("* - write *"),
    async preReceive(_, [{ oldId, newId }], { directory, env, user }) {
      const git = await Git.open(directory, { env });
      seen = [
        user,
        await git.findTextFile(newId, "a"),
        (await git.log(`${oldId}..${newId}`)).length,
        await git.branch("early", { start: newId }).catch((error) => error.code),
      ];
      return "no";
    },
  });

  await sh(`! git -C up push ${server.url}/app.git main; ! git -C app.git cat-file -e ${id}`);
  assertEquals(seen, [undefined, "three\n", 1, "refused"]);
});

testWithGit("a ref that would shadow a branch can only be deleted", async ({ root, sh }) => {
  await sh("git clone -q --bare up app.git; git -C app.git update-ref refs/old main");
  await using server = host(root, { authorize: () => true });
  const push = `git -C up push ${server.url}/app.git`;

  for (const ref of ["refs/main", "refs/x", "refs/stash"]) {
    assertStringIncludes(await sh(`! ${push} main:${ref} 2>&1`), "funny refname");
  }
  await sh(`${push} :refs/old 2>&1`);
  assertEquals(await sh("git -C app.git for-each-ref 'refs/*'"), "");
});

testWithGit("a reason that is too long for a packet is cut", async ({ root, sh }) => {
  await sh("git clone -q --bare up app.git");
  await using server = host(root, {
    authorize: () => true,
    update: (_, { name }) => name === "refs/heads/no" ? "日".repeat(30_000) : undefined,
  });

  const said = await sh(`! git -C up push ${server.url}/app.git main:no main:yes 2>&1`);
  for (const text of ["日日...)", "[new branch]"]) assertStringIncludes(said, text);
});
