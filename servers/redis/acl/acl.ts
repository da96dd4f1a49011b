/**
 * Access control lists, as in Redis 7.2.
 *
 * A request is checked when it arrives, and again when EXEC runs it or it stops blocking, as its user may have
 * changed meanwhile. The commands of a script are checked against the user of its caller.
 */
import { AclLog, type AclLogHost } from "./log.ts";
import { AclError, type Denial } from "./selector.ts";
import { User, type UserHost } from "./user.ts";
import type { Client } from "../_client.ts";
import type { Command } from "../_command.ts";
import { CommandError } from "../data/values.ts";
import type { Running } from "../_running.ts";

/** The parts of the engine that access control needs. */
export interface AclHost extends UserHost, AclLogHost {
  readonly clients: ReadonlyMap<number, Client>;
  readonly running: Running;
}

/** The users of a server. */
export class Acl {
  /** Denied requests and failed logins. */
  readonly log: AclLog;
  /** The user of the client that replays files; nobody can log in as it. */
  readonly system: User;
  #users = new Map<string, User>();

  /** Hears of each login, and whether its password is right. */
  onLogIn: ((name: string, isRight: boolean) => void) | undefined;

  /** @param engine The server's state. */
  constructor(readonly engine: AclHost) {
    this.log = new AclLog(engine);
    this.system = new User(engine, "default").with(["~*", "&*", "+@all"]);
    this.#users.set("default", this.impliedDefault());
  }

  /** The user of a new connection. */
  get defaultUser(): User {
    return this.#users.get("default")!;
  }

  /** Whether a connection may run commands without AUTH. */
  get isOpen(): boolean {
    return this.defaultUser.isEnabled && this.defaultUser.noPassword;
  }

  /** A user by its name. */
  get(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** All users, by name. */
  all(): User[] {
    return [...this.#users.values()].sort((a, b) => a.name < b.name ? -1 : 1);
  }

  /** The default user where nothing defines it: it may do anything, with the password of `requirepass`. */
  impliedDefault(): User {
    return this.system.with(["on", this.#passwordRule()]);
  }

  #passwordRule(): string {
    const password = this.engine.config.text("requirepass");
    return password === "" ? "nopass" : `>${password}`;
  }

  /** Makes `requirepass` the only password of the default user. */
  applyPassword(): void {
    this.set("default", ["resetpass", this.#passwordRule()]);
  }

  /** Creates or changes a user, by all of the rules or none. @throws {AclError} */
  set(name: string, rules: readonly string[]): void {
    this.#users.set(name, (this.get(name) ?? new User(this.engine, name)).with(rules));
    this.#updateClients(name);
  }

  /** Deletes a user other than the default one, and ends its connections; false when there is none. */
  delete(name: string): boolean {
    if (!this.#users.delete(name)) return false;
    this.#updateClients(name);
    return true;
  }

  /**
   * Replaces all users; only connections of the default user stay.
   *
   * @throws {AclError} with the line; nothing has changed then.
   */
  replace(definitions: readonly { line: number; words: string[] }[]): void {
    const users = new Map<string, User>();
    for (const { line, words: [keyword, name, ...rules] } of definitions) {
      try {
        if (keyword!.toLowerCase() !== "user" || name === undefined) {
          throw new AclError("should start with user keyword followed by the username");
        }
        if (users.has(name)) throw new AclError(`Duplicate user '${name}' found`);
        users.set(name, new User(this.engine, name).with(rules));
      } catch (error) {
        throw error instanceof AclError ? new AclError(`Line ${line}: ${error.message}`) : error;
      }
    }
    if (!users.has("default")) users.set("default", this.impliedDefault());
    for (const name of this.#users.keys()) if (name !== "default") this.delete(name);
    this.#users = users;
    if (this.engine.config.passwordOverrides) this.applyPassword();
    else this.#updateClients("default");
  }

  /** Gives connections the new version of their user; ends those that have lost it, or a subscription. */
  #updateClients(name: string): void {
    const user = this.get(name);
    for (const client of this.engine.clients.values()) {
      if (client.user.name !== name) continue;
      client.user = user ?? new User(this.engine, name);
      client.parser.restricted = this.needsAuth(client);
      const channels = [...client.channels, ...client.shardChannels];
      if (!user?.mayListen(channels, false) || !user.mayListen(client.patterns, true)) {
        client.kill();
      }
    }
  }

  /** Whether a connection has to log in first. */
  needsAuth(client: Client): boolean {
    return !client.authenticated && !this.isOpen;
  }

  /** Gives a connection the rights of a new one. */
  logOut(client: Client): void {
    client.user = this.defaultUser;
    client.authenticated = this.isOpen;
    client.parser.restricted = !this.isOpen;
  }

  /** Makes a connection that of a user. @throws the reply. */
  logIn(client: Client, name: string, password: string): void {
    // An unknown name costs the time of a hash too.
    const user = this.get(name) ?? this.system;
    const isRight = user.accepts(password);
    this.onLogIn?.(name, isRight);
    if (!isRight) {
      this.log.add(client, "auth", this.engine.running.name.toUpperCase(), name);
      throw new CommandError("WRONGPASS invalid username-password pair or user is disabled.");
    }
    client.user = user;
    client.authenticated = true;
    client.parser.restricted = false;
  }

  /** Why a client may not make a request, which is logged, or undefined. */
  check(client: Client, command: Command, args: string[]): Denial | undefined {
    const { user } = client;
    if (user.isUnrestricted) return undefined;
    const denial = user.denial(command, args);
    if (denial !== undefined) this.log.add(client, denial.reason, denial.object, user.name);
    return denial;
  }
}

/** A denial in the words of Redis; only the verbose form names a key or channel. */
export function explain({ name }: User, { reason, object }: Denial, verbose = false): string {
  if (reason === "command") return `User ${name} has no permissions to run the '${object}' command`;
  if (verbose) return `User ${name} has no permissions to access the '${object}' ${reason}`;
  return `No permissions to access a ${reason}`;
}
