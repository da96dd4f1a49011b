import { isSameSecret } from "../../_internal/net/secret.ts";

/** The logins that a port accepts. Without users and without a password, it accepts any. */
export class Logins {
  readonly #users: ReadonlyMap<string, string>;
  readonly #password: string | undefined;

  /** @param password It is valid with any user name. */
  constructor(users: Readonly<Record<string, string>> | undefined, password: string | undefined) {
    this.#users = new Map(Object.entries(users ?? {}));
    this.#password = password;
  }

  get areRequired(): boolean {
    return this.#users.size > 0 || this.#password !== undefined;
  }

  accept(username: string, password: string): boolean {
    if (!this.areRequired) return true;
    return [this.#users.get(username), this.#password]
      .some((known) => known !== undefined && isSameSecret(known, password));
  }
}
