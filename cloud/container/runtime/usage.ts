/** The commands of runc that the runtime has, as its help lists them. */
export const RUNTIME_COMMANDS = `\
  spec [--rootless]                          Write an example config.json
  create, run [-d] [--keep] ID               With -b BUNDLE, --console-socket PATH, --pid-file FILE
  start, state, pause, resume ID
  exec [-d] [-t] [-e A=B] [-u UID] ID ARGS…  With --cwd DIR, or -p process.json
  kill [-a] ID [SIGNAL]
  update ID                                  With --memory, --cpu-quota, --pids-limit, or -r FILE
  delete [-f] ID
  list [-q] [-f json]
  ps [-f json] ID [ARGUMENTS OF ps]`;
