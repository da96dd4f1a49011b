/** The parts that the driver of an installed PostgreSQL shares with ours. None of them loads the engine. */
export type { InitTarget, ServerFiles } from "./_init_target.ts";
export { PostgresSession, type SessionHost } from "./_lasting_session.ts";
export {
  encodeMessage,
  endOfMessage,
  HEADER_BYTES,
  joinMessages,
  MessageReader,
  stringAt,
  typeOf,
} from "./_messages.ts";
export { isOrmFolder, migrate } from "./_migrations.ts";
export { migrateWithOrm } from "./_orm_migrations.ts";
export { runInitScriptsOn } from "./_run_init_scripts.ts";
export { asUser, ScriptError, type ScriptSession, StatementError } from "./_script.ts";
export { agreeOnTls, SSL_REQUEST } from "./_ssl_request.ts";
export { HARMLESS_INITDB_FLAG } from "./_image_settings.ts";
