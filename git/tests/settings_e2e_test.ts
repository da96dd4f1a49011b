// @ts-nocheck: tests need no type annotations
/**
 * Sorts the settings of `git help --config`. The source names those that it follows or refuses, and
 * each of the others needs a reason here.
 */
import { assertEquals, assertGreater } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { testWithGit } from "./_test_workshop.ts";

/** The settings that the source does not spell out, by the start of their names. */
const UNNAMED = {
  "read under a computed name": [
    "advice.",
    "alias.",
    "author.",
    "color.",
    "column.",
    "committer.",
    "core.preferSymlinkRefs",
    "diff.guitool",
    "diff.tool",
    "fetch.fsck.",
    "fsck.",
    "gc.aggressive",
    "gc.reflogExpire",
    "http.sslCAPath",
    "http.sslCert",
    "http.sslKey",
    "merge.guitool",
    "merge.tool",
    "pager.",
    "pretty.",
    "receive.fsck.",
    "remotes.",
  ],
  "only speed, space or the layout of files": [
    "add.interactive.useBuiltin",
    "bundle.",
    "checkout.thresholdForParallelism",
    "checkout.workers",
    "clone.filterSubmodules",
    "commitGraph.",
    "core.alternateRefs",
    "core.checkStat",
    "core.createObject",
    "core.deltaBaseCacheLimit",
    "core.fsmonitor",
    "core.fsync",
    "core.ignoreStat",
    "core.multiPackIndex",
    "core.packedGit",
    "core.splitIndex",
    "core.untrackedCache",
    "credentialStore.lockTimeoutMS",
    "diff.<driver>.cachetextconv",
    "feature.",
    "fetch.parallel",
    "fsmonitor.",
    "gc.autoDetach",
    "gc.cruftPacks",
    "gc.logExpiry",
    "grep.threads",
    "http.maxRequests",
    "http.minSessions",
    "http.version",
    "index.",
    "mergetool.keepTemporaries",
    "mergetool.writeToTemp",
    "pack.",
    "push.useBitmaps",
    "rebase.backend",
    "receive.keepAlive",
    "repack.",
    "splitIndex.",
    "submodule.alternate",
    "submodule.fetchJobs",
    "uploadpack.packObjectsHook",
  ],
  "only looks, messages or traces": [
    "blame.coloring",
    "core.hideDotFiles",
    "credential.sanitizePrompt",
    "diff.statGraphWidth",
    "format.coverFromDescription",
    "format.encodeEmailHeaders",
    "help.",
    "interactive.",
    "merge.verbosity",
    "mergetool.<tool>.hideResolved",
    "mergetool.hideResolved",
    "mergetool.meld.",
    "mergetool.vimdiff.",
    "rebase.abbreviateCommands",
    "rebase.instructionFormat",
    "rebase.stat",
    "trace2.",
    "transfer.advertiseSID",
  ],
  "for a command, a login or a protocol that fails here": [
    "browser.",
    "completion.",
    "credentialCache.",
    "gitcvs.",
    "gitweb.",
    "gui.",
    "guitool.",
    "http.delegation",
    "http.emptyAuth",
    "http.noEPSV",
    "http.proxyAuthMethod",
    "http.proxySSLCertPasswordProtected",
    "http.saveCookies",
    "http.sslTry",
    "imap.",
    "instaweb.",
    "maintenance.",
    "man.",
    "notes.<name>.mergeStrategy",
    "notes.mergeStrategy",
    "receive.certNonce",
    "remote.<name>.proxyAuthMethod",
    "sendemail.",
    "web.",
  ],
  "for Git's own build or platform": [
    "core.restrictinheritedhandles",
    "core.unsetenvvars",
    "http.schannel",
    "http.sslBackend",
  ],
  "a protection that cannot be turned off": ["core.protect", "credential.protectProtocol"],
};

function sourceText() {
  const folder = fileURLToPath(new URL("..", import.meta.url));
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(".ts") && !name.includes("_test"))
    .map((name) => readFileSync(`${folder}/${name}`, "utf8")).join("").toLowerCase();
}

testWithGit("each setting of Git 2.39 is named in the source, or has a reason", async ({ sh }) => {
  // A later Git has more settings.
  if (!(await sh("git --version")).includes(" 2.39.")) return;

  const keys = (await sh("git help --config")).match(/^\w+\.\S+$/gm);
  const source = sourceText();
  const excused = Object.values(UNNAMED).flat();
  function isNamed(key) {
    const [section, ...rest] = key.toLowerCase().split(".");
    const name = rest.at(-1);
    // The settings of a remote, a URL and the like are looked up by their last word.
    const spellings = [`.${name}\``, `.${name}"`, `"${name}"`, `  ${name}: `];
    const isScoped = rest.length > 1 || section === "http" || section === "credential";
    return source.includes(key.toLowerCase()) ||
      (isScoped && spellings.some((text) => source.includes(text)));
  }

  assertGreater(keys.length, 700);
  const open = keys.filter((key) =>
    !excused.some((start) => key.startsWith(start)) && !isNamed(key)
  );
  assertEquals(open, []);
});
