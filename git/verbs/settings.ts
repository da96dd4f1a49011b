/**
 * Checks of the settings before a verb runs. Those that would change a result and are not implemented
 * are reported; those that only tune speed or looks are ignored silently.
 *
 * @module
 */
import { decodeText, shellQuote } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { type Config, parseBool } from "../config.ts";
import { defaultAbbreviation } from "../revision.ts";
import { type Context, die, type GlobalOptions } from "./context.ts";

const NETWORK = "clone fetch pull push ls-remote lfs";

/** Keys, by the commands that warn of them. */
const IGNORED: Readonly<Record<string, string>> = {
  "add": "core.ignoreStat core.checkRoundtripEncoding",
  "apply am": "apply.ignoreWhitespace",
  "blame": "blame.ignoreRevsFile blame.markUnblamableLines blame.markIgnoredLines",
  "branch": "submodule.propagateBranches",
  "clone submodule": "clone.filterSubmodules submodule.alternateLocation",
  "notes": "notes.mergeStrategy",
  "diff": "diff.relative",
  "format-patch":
    "format.forceInBodyFrom format.coverFromDescription format.signatureFile format.encodeEmailHeaders format.useAutoBase",
  "rebase cherry-pick revert": "pull.twohead",
  "mergetool": "mergetool.hideResolved mergetool.keepTemporaries",
  "rebase": "rebase.missingCommitsCheck rebase.instructionFormat",
  [NETWORK]:
    "core.gitProxy http.cookieFile http.saveCookies http.curloptResolve http.emptyAuth http.delegation http.proxyAuthMethod http.proxySSLCert http.proxySSLCAInfo http.sslVersion http.sslCipherList http.sslCertPasswordProtected transfer.credentialsInUrl",
};

/** Protections: going on without them would not be what the user wants. */
const REFUSED: Readonly<Record<string, string>> = {
  push: "push.gpgSign",
  [NETWORK]: "http.pinnedPubkey",
};

function setFor(
  config: Config,
  command: string,
  table: Readonly<Record<string, string>>,
): string[] {
  const keys = Object.entries(table).flatMap(([commands, keys]) =>
    commands.split(" ").includes(command) ? keys.split(" ") : []
  );
  return keys.filter((name) => {
    const entry = config.entries.findLast(({ key }) =>
      key.replace(/^http\..*\./, "http.") === name.toLowerCase()
    );
    return entry !== undefined && parseBool(entry.value) !== false;
  });
}

/** Warns of, or fails for, the settings that a command is not going to follow. */
export function reportUnreadSettings(
  context: Context,
  command: string,
  config: Config = context.config,
): void {
  const commonDir = context.repositoryIfAny()?.paths.commonDir;
  if (commonDir && exists(`${commonDir}/info/grafts`)) {
    context.warn("info/grafts is ignored by this Git; use 'git replace --graft'");
  }
  for (const key of setFor(config, command, REFUSED)) die(`${key} is not supported by this Git`);
  for (const key of setFor(config, command, IGNORED)) {
    context.warn(`${key} is not supported by this Git and is ignored`);
  }
}

const CORE_BOOLEANS = [
  "bare",
  "filemode",
  "ignorecase",
  "prefersymlinkrefs",
  "protecthfs",
  "protectntfs",
  "quotepath",
  "sparsecheckout",
  "symlinks",
  "trustctime",
  "warnambiguousrefs",
];

/** Settings that are a boolean or one other word. */
const CORE_BOOLEANS_OR_WORD = { autocrlf: "input", logallrefupdates: "always", safecrlf: "warn" };

/** Fails for bad values of `core.*`, and reports the settings that a command is not going to follow. */
export function checkSettings(context: Context, command: string): void {
  for (const name of CORE_BOOLEANS) context.config.bool(`core.${name}`);
  for (const [name, word] of Object.entries(CORE_BOOLEANS_OR_WORD)) {
    const key = `core.${name}`;
    if (context.config.entry(key)?.value?.toLowerCase() !== word) context.config.bool(key);
  }
  context.config.int("core.bigfilethreshold");
  const repository = context.repositoryIfAny();
  if (repository !== undefined && context.config.has("core.abbrev")) {
    defaultAbbreviation(repository);
  }
  reportUnreadSettings(context, command);
}

/** Puts settings that win over all files into the environment, where hooks and aliases find them too. */
export function exportSettings(settings: GlobalOptions["overrides"]): void {
  if (settings.length === 0) return;
  const { env } = currentProcess();
  const quoted = settings.map(([key, value]) =>
    decodeText(`${shellQuote(key)}=${value === undefined ? "" : shellQuote(value)}`)
  );
  env.set(
    "GIT_CONFIG_PARAMETERS",
    [env.get("GIT_CONFIG_PARAMETERS") ?? [], quoted].flat().join(" "),
  );
}
