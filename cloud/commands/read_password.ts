import process from "node:process";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";

/** The variable that holds the password where no option names one. */
const PASSWORD_VARIABLE = "GROUNDWORK_PASSWORD";

/** Returns the password that the arguments or the environment give. An empty one is an error. */
export function readPassword(
  { password, passwordFile }: { password?: string | undefined; passwordFile?: string | undefined },
): string | undefined {
  if (password !== undefined && passwordFile !== undefined) {
    throw new UsageError("--password and --password-file exclude each other");
  }
  if (password !== undefined) return password;
  if (passwordFile === undefined) {
    const variable = process.env[PASSWORD_VARIABLE];
    if (variable === "") throw new UsageError(`${PASSWORD_VARIABLE} is set but empty`);
    return variable;
  }
  let text: string;
  try {
    text = decodeText(Deno.readFileSync(passwordFile), passwordFile);
  } catch (error) {
    if (error instanceof TextEncodingError) throw new UsageError(error.message);
    throw new UsageError(`Cannot read the password file: ${(error as Error).message}`);
  }
  const line = text.replace(/[\r\n]+$/, "");
  if (line === "") throw new UsageError(`The password file ${passwordFile} is empty`);
  if (/[\r\n]/.test(line)) {
    throw new UsageError(`The password file ${passwordFile} has more than one line`);
  }
  if (line !== line.trim()) {
    console.error(
      `Warning: the password in ${passwordFile} begins or ends with a space, which is part of it.`,
    );
  }
  return line;
}
