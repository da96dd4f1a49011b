/** The accounts, in Deno KV. */
import { hashPassword, verifyPassword } from "@groundwork/web/password";

export const NAME_PATTERN = "[a-z0-9_]{1,20}";
export const NAME_RULE = "1 to 20 lower-case letters, digits or underscores";
export const MIN_PASSWORD_LENGTH = 8;

const NAME = new RegExp(`^${NAME_PATTERN}$`);

/** Creates an account, or returns the reason why it cannot. */
export async function signUp(
  kv: Deno.Kv,
  name: string,
  password: string,
): Promise<string | undefined> {
  if (!NAME.test(name)) return "A name has up to 20 small letters, digits or underscores.";
  if (password.length < MIN_PASSWORD_LENGTH) {
    return `A password needs ${MIN_PASSWORD_LENGTH} characters.`;
  }

  // The check lets only one of two simultaneous requests have the name.
  const key = ["passwords", name];
  const hash = await hashPassword(password);
  const { ok } = await kv.atomic().check({ key, versionstamp: null }).set(key, hash).commit();
  return ok ? undefined : "This name is taken.";
}

/** Checks a password, and returns the reason if it is refused. */
export async function logIn(
  kv: Deno.Kv,
  name: string,
  password: string,
): Promise<string | undefined> {
  const hash = NAME.test(name) ? (await kv.get<string>(["passwords", name])).value : null;
  return await verifyPassword(password, hash ?? undefined) ? undefined : "Wrong name or password.";
}
