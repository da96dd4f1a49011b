/**
 * The settings of git-config that would change a result and are not implemented. Those that only
 * tune speed or looks are ignored without a word.
 *
 * @module
 */
import { exists } from "../_files.ts";
import { type Config, parseBool } from "../config.ts";
import { type Cli, die } from "./_context.ts";

const NETWORK = "clone fetch pull push ls-remote lfs";

/** Keys, by the commands that warn of them. */
const IGNORED: Readonly<Record<string, string>> = {
  "add": "core.ignoreStat core.checkRoundtripEncoding",
  "apply am": "apply.ignoreWhitespace",
  "blame": "blame.ignoreRevsFile blame.markUnblamableLines blame.markIgnoredLines",
  "branch": "submodule.propagateBranches",
  "clone submodule": "clone.filterSubmodules submodule.alternateLocation",
  "commit rebase notes": "notes.rewriteRef notes.mergeStrategy",
  "diff": "diff.relative",
  "format-patch":
    "format.forceInBodyFrom format.coverFromDescription format.signatureFile format.encodeEmailHeaders format.useAutoBase",
  "merge pull": "merge.branchdesc pull.octopus pull.twohead",
  "mergetool": "mergetool.hideResolved mergetool.keepTemporaries",
  "rebase": "rebase.missingCommitsCheck rebase.instructionFormat",
  [NETWORK]:
    "core.gitProxy fetch.fsck.skipList http.cookieFile http.saveCookies http.curloptResolve http.emptyAuth http.delegation http.proxyAuthMethod http.proxySSLCert http.proxySSLCAInfo http.sslVersion http.sslCipherList http.sslCertPasswordProtected transfer.credentialsInUrl",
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
export function reportUnreadSettings(cli: Cli, command: string, config: Config = cli.config): void {
  const commonDir = cli.repositoryIfAny()?.paths.commonDir;
  if (commonDir && exists(`${commonDir}/info/grafts`)) {
    cli.warn("info/grafts is ignored by this Git; use 'git replace --graft'");
  }
  for (const key of setFor(config, command, REFUSED)) die(`${key} is not supported by this Git`);
  for (const key of setFor(config, command, IGNORED)) {
    cli.warn(`${key} is not supported by this Git and is ignored`);
  }
}
