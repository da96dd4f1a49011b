/** The AWS CLI's commands for S3, and LocalStack's `awslocal`, which gives them an endpoint and keys. */
import type { Process, Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import { type Alias, aliasOf } from "./_aliases.ts";
import { describeFailure, s3api } from "./_aws_api.ts";
import { s3 } from "./_aws_s3.ts";
import { Refusal, Remote } from "./_remote.ts";
import { AWS_EXIT, type AwsCall, IncompleteCall, readAwsCall } from "./aws_syntax.ts";

/** `configure set` writes here, since `~/.aws` may be a mount of the user's own. */
const SETTINGS_FILE = "/tmp/.aws-settings";
const LOCALSTACK_PORT = 4_566;
const LOCALSTACK_KEY = "test";
const LOCALSTACK_HOST = /^(?:s3\.)?localhost\.localstack\.cloud$/;
const INI_LINE = /^\s*(?:\[(?:profile )?(?<section>[^\]]*)\]|(?<name>[\w.]+)\s*=(?<value>.*))/;
const SETTING_NAME = /^(?:(?:profile\.|(?=default\.))(?<profile>[^.]+)\.)?(?<name>.*)$/s;

type Settings = ReadonlyMap<string, string>;

function textOf({ files }: Process, path: string): string {
  return files.stat(path)?.isDirectory === false ? decode(files.read(path)) : "";
}

function readProfile(process: Process, profile: string): Settings {
  const { HOME = "/root", AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE } = process.env;
  const paths = [
    AWS_CONFIG_FILE ?? `${HOME}/.aws/config`,
    AWS_SHARED_CREDENTIALS_FILE ?? `${HOME}/.aws/credentials`,
    SETTINGS_FILE,
  ];

  const settings = new Map<string, string>();
  let current = "";
  for (const line of paths.flatMap((path) => textOf(process, path).split("\n"))) {
    const { section, name, value } = INI_LINE.exec(line)?.groups ?? {};
    current = section?.trim() ?? current;
    if (name !== undefined && current === profile) settings.set(name, value!.trim());
  }
  return settings;
}

function profileOf({ env }: Process, { options }: AwsCall): string {
  return options.get("profile") || env["AWS_PROFILE"] || env["AWS_DEFAULT_PROFILE"] || "default";
}

async function configure(process: Process, call: AwsCall): Promise<number> {
  const { command, operands: [path = "", value] } = call;
  const { profile = profileOf(process, call), name = "" } = SETTING_NAME.exec(path)!.groups!;
  if (command === "set") {
    if (value === undefined) throw new IncompleteCall("set needs a name and a value");
    const before = textOf(process, SETTINGS_FILE);
    process.files.hold(SETTINGS_FILE, `${before}[${profile}]\n${name} = ${value}\n`);
    return 0;
  }

  const settings = readProfile(process, profile);
  if (command === "list") {
    for (const [name, value] of [["profile", profile] as const, ...settings]) {
      await process.stdout.write(`${name} ${name.startsWith("aws_") ? "****" : value}\n`);
    }
    return 0;
  }
  if (!settings.has(name)) return 1;
  await process.stdout.write(`${settings.get(name)}\n`);
  return 0;
}

function endpointOf(
  { name, env, guest }: Process,
  { options }: AwsCall,
  settings: Settings,
): string {
  const given = options.get("endpoint-url") || env["AWS_ENDPOINT_URL_S3"] ||
    env["AWS_ENDPOINT_URL"] || settings.get("endpoint_url");
  if (given) return given;
  if (name === "aws") throw new Unsupported("aws without --endpoint-url, which would call Amazon,");

  // In LocalStack's own container, the variable is its name for those outside.
  const [port] = guest.ports;
  const host = port === undefined ? env["LOCALSTACK_HOST"] || "localhost" : `localhost:${port}`;
  return `http://${host.includes(":") ? host : `${host}:${LOCALSTACK_PORT}`}`;
}

function serverOf(process: Process, call: AwsCall, settings: Settings): Alias {
  const { name, env, guest } = process;
  const keyOf = (setting: string): string => {
    if (call.options.has("no-sign-request")) return "";
    const variable = call.options.has("profile") ? undefined : env[setting.toUpperCase()];
    const key = variable || settings.get(setting);
    if (key) return key;

    // LocalStack's hooks need no keys of their own.
    if (name === "awslocal" || guest.ports.length > 0) return LOCALSTACK_KEY;
    throw new Failure(
      `there are no credentials: set ${setting.toUpperCase()}`,
      AWS_EXIT.configuration,
    );
  };

  const endpoint = endpointOf(process, call, settings);
  const alias = aliasOf(endpoint, keyOf("aws_access_key_id"), keyOf("aws_secret_access_key"));
  return LOCALSTACK_HOST.test(alias.host) ? { ...alias, host: "localhost" } : alias;
}

function run(process: Process, call: AwsCall): Promise<number | void> {
  const { env, stdout } = process;
  const { group, options } = call;
  if (group === "") return stdout.write("aws-cli/2 groundwork\n");
  if (group === "configure") return configure(process, call);

  const settings = readProfile(process, profileOf(process, call));
  return (group === "s3" ? s3 : s3api)({
    ...call,
    process,
    server: new Remote(process, serverOf(process, call, settings)),
    region: options.get("region") || env["AWS_REGION"] || env["AWS_DEFAULT_REGION"] ||
      settings.get("region"),
    output: options.get("output") || env["AWS_DEFAULT_OUTPUT"] || settings.get("output") || "json",
  });
}

export const aws: Program = async (process) => {
  try {
    return await run(process, readAwsCall(process.name, process.args));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const exitCode = error instanceof Refusal ? AWS_EXIT.refusal : error.exitCode;
    // LocalStack's image has version 1.
    const isVersion1 = process.name === "awslocal" && exitCode !== 1;
    const oldCode = error instanceof IncompleteCall ? EXIT_CODE.usage : AWS_EXIT.other;
    throw new Failure(describeFailure(error), isVersion1 ? oldCode : exitCode);
  }
};
