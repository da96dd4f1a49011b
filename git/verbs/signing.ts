/**
 * Signatures of commits and tags, by OpenPGP, X.509 or SSH (gitformat-signature).
 *
 * @module
 */
import { type ByteString, splitLines, toByteString } from "../_bytes.ts";
import { readTextIfAny, temporaryFile } from "../_files.ts";
import { runProgram, splitWords } from "../system/program.ts";
import { expandHome } from "../config.ts";
import { formatDate, parseDateStyle } from "../text/date.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { mustRead } from "../objects/object_store.ts";
import { type Commit, formatCommit, type GitObject, parseSignature } from "../objects/objects.ts";
import { withValidText } from "./commit_encoding.ts";
import { type Context, die, Exit } from "./context.ts";
import { writeCommit } from "../objects/write_commit.ts";

const FORMATS = {
  openpgp: { program: "gpg", armor: /^-----BEGIN PGP (SIGNATURE|MESSAGE)-----/ },
  x509: { program: "gpgsm", armor: /^-----BEGIN SIGNED MESSAGE-----/ },
  ssh: { program: "ssh-keygen", armor: /^-----BEGIN SSH SIGNATURE-----/ },
};
type Format = keyof typeof FORMATS;
const TRUST_LEVELS = ["undefined", "never", "marginal", "fully", "ultimate"];
const RESULTS: Readonly<Record<string, string>> = {
  GOODSIG: "G",
  BADSIG: "B",
  ERRSIG: "E",
  EXPSIG: "X",
  EXPKEYSIG: "Y",
  REVKEYSIG: "R",
};

function formatOf(signature: ByteString): Format | undefined {
  return (Object.keys(FORMATS) as Format[]).find((format) => FORMATS[format].armor.test(signature));
}

function runSigner(
  context: Context,
  format: Format,
  args: ByteString[],
  input: ByteString = "",
): { ok: boolean; out: ByteString; err: ByteString } {
  const { config } = context;
  const program = config.get(`gpg.${format}.program`) ??
    (format === "openpgp" ? config.get("gpg.program") : undefined) ?? FORMATS[format].program;
  const { code, stdout, stderr } = runProgram([program, ...args], {
    input,
    stdout: "capture",
    stderr: "capture",
  });
  const text = (data: Uint8Array) => toByteString(data).replaceAll("\r\n", "\n");
  return { ok: code === 0, out: text(stdout), err: text(stderr) };
}

function signWithSsh(context: Context, text: ByteString, key: ByteString | undefined): ByteString {
  if (key === undefined) {
    const command = context.config.get("gpg.ssh.defaultkeycommand") ??
      die("There is no key to sign with; set user.signingKey or gpg.ssh.defaultKeyCommand");
    key = toByteString(runProgram(splitWords(command), { stdout: "capture" }).stdout).split(
      "\n",
    )[0]!;
  }
  using literal = /^(key::|ssh-)/.test(key) ? temporaryFile(key.replace(/^key::/, "")) : undefined;
  using payload = temporaryFile(text);
  const { ok, err } = runSigner(context, "ssh", [
    "-Y",
    "sign",
    "-n",
    "git",
    "-f",
    literal?.path ?? expandHome(key, context.env.get("HOME")),
    payload.path,
  ]);
  const signature = readTextIfAny(`${payload.path}.sig`);
  if (!ok || signature === undefined) {
    throw new Exit(128, `error: ${err}\nfatal: Cannot make the signature\n`);
  }
  return signature;
}

/** A detached signature of a text, in the format of `gpg.format`; fails when the program does. */
export function signText(
  context: Context,
  text: ByteString,
  key: ByteString | undefined,
): ByteString {
  const format = context.config.get("gpg.format") ?? "openpgp";
  if (!Object.hasOwn(FORMATS, format)) {
    die(`gpg.format must be openpgp, x509 or ssh, not '${format}'`);
  }
  key ||= context.config.get("user.signingkey");
  if (format === "ssh") return signWithSsh(context, text, key);
  const { name, email } = parseSignature(context.ident("committer"));
  const { ok, out, err } = runSigner(context, format as Format, [
    "--status-fd=2",
    "-bsau",
    key ?? `${name} <${email}>`,
  ], text);
  if (!ok || !/^\[GNUPG:\] SIG_CREATED /m.test(err)) {
    throw new Exit(128, `error: gpg failed to sign the data\n${err}`);
  }
  return out;
}

/** A key, `true` for the default key, `false` for no signature, `undefined` for `commit.gpgSign`. */
export type Signing = ByteString | boolean | undefined;

/** The options that ask another command for the same. */
export function signingArguments(signing: Signing): ByteString[] {
  if (signing === undefined) return [];
  return [signing === false ? "--no-gpg-sign" : `-S${signing === true ? "" : signing}`];
}

function signatureHeader(context: Context): string {
  return context.repo.algorithm.name === "sha1" ? "gpgsig" : "gpgsig-sha256";
}

/** Stores a commit, signed if that is asked for. */
export function storeCommit(context: Context, draft: Commit, signing: Signing): ObjectId {
  const { objects } = context.repo;
  const commit = withValidText(context, draft);
  if ((signing ?? context.config.bool("commit.gpgsign", false)) === false) {
    return writeCommit(objects, commit);
  }

  const key = typeof signing === "string" ? signing : undefined;
  const signature = signText(context, toByteString(formatCommit(commit)), key).trimEnd();
  return writeCommit(objects, {
    ...commit,
    extra: [...commit.extra, [signatureHeader(context), signature]],
  });
}

/** The result of checking a signature. */
export interface Verification {
  /** Whether it is good and trusted enough. */
  valid: boolean;
  /** The letter of `%G?`. */
  grade: string;
  /** The signed payload. */
  signedText: ByteString;
  /** The program's human-readable output. */
  report: ByteString;
  /** Its machine-readable status output. */
  rawReport: ByteString;
  signer: ByteString;
  key: ByteString;
  fingerprint: ByteString;
  ownerFingerprint: ByteString;
  trust: string;
}

function verifyWithGpg(
  context: Context,
  format: Format,
  payload: ByteString,
  file: ByteString,
): Partial<Verification> {
  const args = [
    ...(format === "openpgp" ? ["--keyid-format=long"] : []),
    "--status-fd=1",
    "--verify",
    file,
    "-",
  ];
  const { ok, out: rawReport, err: report } = runSigner(context, format, args, payload);
  const lines = rawReport.split("\n").filter((line) => line.startsWith("[GNUPG:] ")).map((line) =>
    line.split(" ").slice(1)
  );
  const verdicts = lines.filter(([word]) => Object.hasOwn(RESULTS, word!));
  if (verdicts.length !== 1) return { rawReport, report, grade: "E" };
  const [word, key = "", ...signer] = verdicts[0]!;
  const fields = lines.find(([word]) => word === "VALIDSIG");
  return {
    rawReport,
    report,
    key,
    valid: ok && word === "GOODSIG",
    grade: RESULTS[word!]!,
    signer: word === "ERRSIG" ? "" : signer.join(" "),
    fingerprint: fields?.[1] ?? "",
    ownerFingerprint: fields?.[10] ?? "",
    trust: /^\[GNUPG:\] TRUST_(\w+)/m.exec(rawReport)?.[1]?.toLowerCase() ?? "undefined",
  };
}

const UNKNOWN_OWNER = "";
const SSH_APPROVAL = /^Good "git" signature (?:for (?<signer>.*) )?with \S+ key (?<key>\S+)/;

/** Reads an answer of `ssh-keygen`. A sound signature by a stranger is good, but not valid. */
function sshVerdict(
  { ok, out, err }: ReturnType<typeof runSigner>,
  remarks: ByteString,
): Partial<Verification> {
  const { signer = "", key = "" } = SSH_APPROVAL.exec(ok ? out : "")?.groups ?? {};
  const report = out + remarks + err;
  const trust = signer ? "fully" : key ? "undefined" : "never";
  return {
    valid: signer !== "",
    grade: key ? "G" : "B",
    trust,
    signer,
    key,
    fingerprint: key,
    report,
    rawReport: report,
  };
}

/** The command lines of `ssh-keygen` for one signature; `undefined` without a file of signers. */
function sshQuestions(
  { config, env }: Context,
  payload: ByteString,
  file: ByteString,
): { owners: ByteString[]; isBy(owner: ByteString): ByteString[] } | undefined {
  const fileOption = (option: string, key: string) => {
    const path = config.get(`gpg.ssh.${key}`);
    return path ? [option, expandHome(path, env.get("HOME"))] : [];
  };
  const signers = fileOption("-f", "allowedsignersfile");
  const revoked = fileOption("-r", "revocationfile");

  // A key counts if it was valid when the object was made.
  const { time } = parseSignature(/^(?:committer|tagger) (.*)/m.exec(payload)?.[1] ?? "");
  const when = formatDate(time, "+0000", parseDateStyle("format-local:%Y%m%d%H%M%S"));
  const subject = ["-s", file, `-Overify-time=${when}`];

  return signers.length === 0 ? undefined : {
    owners: ["-Y", "find-principals", ...signers, ...subject],
    isBy: (owner) =>
      owner === UNKNOWN_OWNER
        ? ["-Y", "check-novalidate", "-n", "git", ...subject]
        : ["-Y", "verify", "-n", "git", "-I", owner, ...signers, ...revoked, ...subject],
  };
}

/** Returns the best verdict among the possible owners of the key. */
function verifyWithSsh(
  context: Context,
  payload: ByteString,
  file: ByteString,
): Partial<Verification> {
  const questions = sshQuestions(context, payload, file);
  if (questions === undefined) {
    context.error(
      "Cannot check an SSH signature: set gpg.ssh.allowedSignersFile to a file of trusted keys",
    );
    return {};
  }

  const ask = (question: ByteString[]) => runSigner(context, "ssh", question, payload);
  const { ok, out, err } = ask(questions.owners);
  const owners = (ok && out.match(/.+/g)) || [UNKNOWN_OWNER];
  const verdicts = owners.map((owner) => sshVerdict(ask(questions.isBy(owner)), err));
  return verdicts.find(({ valid }) => valid) ?? verdicts[0]!;
}

function splitSigned(
  context: Context,
  { type, data }: GitObject,
): [payload: ByteString, signature: ByteString] {
  const text = toByteString(data);
  if (type === "tag") {
    // The last signature counts; one in the middle of a message is a part of the message.
    const lines = splitLines(text);
    const at = lines.findLastIndex(formatOf);
    return at < 0 ? [text, ""] : [lines.slice(0, at).join(""), lines.slice(at).join("")];
  }
  const end = text.indexOf("\n\n") + 1;
  let signature = "";
  const headers = text.slice(0, end).replace(
    /(?<=\n)(gpgsig(?:-sha256)?) ([^\n]*\n(?: [^\n]*\n)*)/g,
    (_, name, value: string) => {
      if (name === signatureHeader(context)) signature += value.replaceAll("\n ", "\n");
      return "";
    },
  );
  return [headers + text.slice(end), signature];
}

/** Checks the signature of a commit or tag. */
export function verifyObject(context: Context, id: ObjectId): Verification {
  const [payload, signature] = splitSigned(context, mustRead(context.repo.objects, id));
  const check: Verification = {
    valid: false,
    grade: "N",
    signedText: payload,
    report: "",
    rawReport: "",
    signer: "",
    key: "",
    fingerprint: "",
    ownerFingerprint: "",
    trust: "undefined",
  };
  const format = formatOf(signature);
  if (format === undefined) return check;
  using file = temporaryFile(signature);
  Object.assign(
    check,
    format === "ssh"
      ? verifyWithSsh(context, payload, file.path)
      : verifyWithGpg(context, format, payload, file.path),
  );
  const minimum = context.config.get("gpg.mintrustlevel")?.toLowerCase() ?? "undefined";
  if (!TRUST_LEVELS.includes(minimum)) {
    die(`There is no trust level '${minimum}' for gpg.minTrustLevel`);
  }
  const level = TRUST_LEVELS.indexOf(check.trust);
  check.valid &&= level >= TRUST_LEVELS.indexOf(minimum);
  if (check.grade === "G" && level < TRUST_LEVELS.indexOf("marginal")) check.grade = "U";
  return check;
}

/** Expands `%G` followed by a letter. */
export function signatureField(check: Verification, letter: string): ByteString {
  const { grade, report: G, signer: S, key: K, fingerprint: F, ownerFingerprint: P, trust: T } =
    check;
  return { G, S, K, F, P, T }[letter] ?? grade;
}

/** Checks a commit or tag as the `verify-*` commands do; `show` prints what was signed. */
export function reportSignature(
  context: Context,
  type: "commit" | "tag",
  id: ObjectId,
  name: ByteString,
  options: { show: boolean; raw: boolean },
): boolean {
  const actual = context.repo.objects.describe(id)?.type ?? "unknown";
  if (actual !== type) {
    context.error(`Expected a ${type}, but ${name} is a ${actual}`);
    return false;
  }
  const check = verifyObject(context, id);
  if (options.show) context.out(check.signedText);
  const [, signature] = splitSigned(context, mustRead(context.repo.objects, id));
  if (signature === "" && type === "tag") context.error("The object is not signed");
  context.err(options.raw ? check.rawReport : check.report);
  return check.valid;
}
