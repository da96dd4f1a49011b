/**
 * The syntax of commands, one a line: name, first version of Redis that has it, arguments.
 *
 * `[a]` is optional, `<a b>` a group, `a | b` a choice, `a...` may be repeated. Words without lower-case letters
 * are tokens. A suffix gives the type: `:k` key, `:i` integer, `:d` double, `:p` pattern, `:t` Unix time.
 */
export const SYNTAX = `
acl 6.0.0
acl|cat 6.0.0 [category]
acl|deluser 6.0.0 username...
acl|dryrun 7.0.0 username command [arg...]
acl|genpass 6.0.0 [bits:i]
acl|getuser 6.0.0 username
acl|help 6.0.0
acl|list 6.0.0
acl|load 6.0.0
acl|log 6.0.0 [count:i | RESET]
acl|save 6.0.0
acl|setuser 6.0.0 username [rule...]
acl|users 6.0.0
acl|whoami 6.0.0
append 2.0.0 key value
arcount 8.8.0 key
ardel 8.8.0 key index:i...
ardelrange 8.8.0 key <start:i end:i>...
arget 8.8.0 key index:i
argetrange 8.8.0 key start:i end:i
argrep 8.8.0 key start end <<EXACT string> | <MATCH string> | <GLOB pattern> | <RE pattern>>... [<AND | OR | LIMIT limit:i | WITHVALUES | NOCASE>...]
arinfo 8.8.0 key [FULL]
arinsert 8.8.0 key value...
arlastitems 8.8.0 key count:i [REV]
arlen 8.8.0 key
armget 8.8.0 key index:i...
armset 8.8.0 key <index:i value>...
arnext 8.8.0 key
arop 8.8.0 key start:i end:i <SUM | MIN | MAX | AND | OR | XOR | <MATCH value> | USED>
arring 8.8.0 key size:i value...
arscan 8.8.0 key start:i end:i [LIMIT limit:i]
arseek 8.8.0 key index:i
arset 8.8.0 key index:i value...
asking 3.0.0
auth 1.0.0 [username] password
bgrewriteaof 1.0.0
bgsave 1.0.0 [SCHEDULE]
bitcount 2.6.0 key [start:i end:i [BYTE | BIT]]
bitfield 3.2.0 key [<GET <encoding offset:i> | [OVERFLOW <WRAP | SAT | FAIL>] <SET <encoding offset:i value:i> | INCRBY <encoding offset:i increment:i>>>...]
bitfield_ro 6.0.0 key [<GET <encoding offset:i>>...]
bitop 2.6.0 <AND | OR | XOR | NOT> destkey:k key...
bitpos 2.8.7 key bit:i [start:i [end:i [BYTE | BIT]]]
blmove 6.2.0 source:k destination:k <LEFT | RIGHT> <LEFT | RIGHT> timeout:d
blmpop 7.0.0 timeout:d numkeys:i key... <LEFT | RIGHT> [COUNT count:i]
blpop 2.0.0 key... timeout:d
brpop 2.0.0 key... timeout:d
brpoplpush 2.2.0 source:k destination:k timeout:d
bzmpop 7.0.0 timeout:d numkeys:i key... <MIN | MAX> [COUNT count:i]
bzpopmax 5.0.0 key... timeout:d
bzpopmin 5.0.0 key... timeout:d
client 2.4.0
client|caching 6.0.0 <YES | NO>
client|getname 2.6.9
client|getredir 6.0.0
client|help 5.0.0
client|id 5.0.0
client|info 6.2.0
client|kill 2.4.0 <ip:port | <[ID client-id:i] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | [ADDR ip:port] | [LADDR ip:port] | [SKIPME <YES | NO>]>...>
client|list 2.4.0 [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id:i...]
client|no-evict 7.0.0 <ON | OFF>
client|no-touch 7.2.0 <ON | OFF>
client|pause 3.0.0 timeout:i [WRITE | ALL]
client|reply 3.2.0 <ON | OFF | SKIP>
client|setinfo 7.2.0 <LIB-NAME libname | LIB-VER libver>
client|setname 2.6.9 connection-name
client|tracking 6.0.0 <ON | OFF> [REDIRECT client-id:i] [<PREFIX prefix>...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
client|trackinginfo 6.2.0
client|unblock 5.0.0 client-id:i [TIMEOUT | ERROR]
client|unpause 6.2.0
cluster 3.0.0
cluster|addslots 3.0.0 slot:i...
cluster|addslotsrange 7.0.0 <start-slot:i end-slot:i>...
cluster|bumpepoch 3.0.0
cluster|count-failure-reports 3.0.0 node-id
cluster|countkeysinslot 3.0.0 slot:i
cluster|delslots 3.0.0 slot:i...
cluster|delslotsrange 7.0.0 <start-slot:i end-slot:i>...
cluster|failover 3.0.0 [FORCE | TAKEOVER]
cluster|flushslots 3.0.0
cluster|forget 3.0.0 node-id
cluster|getkeysinslot 3.0.0 slot:i count:i
cluster|help 5.0.0
cluster|info 3.0.0
cluster|keyslot 3.0.0 name
cluster|links 7.0.0
cluster|meet 3.0.0 ip port:i [cluster-bus-port:i]
cluster|migration 8.4.0 <IMPORT <start-slot:i end-slot:i>... | CANCEL <ID task-id | ALL> | STATUS <[ID task-id] | [ALL]>>
cluster|myid 3.0.0
cluster|myshardid 7.2.0
cluster|nodes 3.0.0
cluster|replicas 5.0.0 node-id
cluster|replicate 3.0.0 node-id
cluster|reset 3.0.0 [HARD | SOFT]
cluster|saveconfig 3.0.0
cluster|set-config-epoch 3.0.0 config-epoch:i
cluster|setslot 3.0.0 slot:i <IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE>
cluster|shards 7.0.0
cluster|slaves 3.0.0 node-id
cluster|slot-stats 8.2.0 <SLOTSRANGE <start-slot:i end-slot:i> | ORDERBY <metric [LIMIT limit:i] [ASC | DESC]>>
cluster|slots 3.0.0
command 2.8.13
command|count 2.8.13
command|docs 7.0.0 [command-name...]
command|getkeys 2.8.13 command [arg...]
command|getkeysandflags 7.0.0 command [arg...]
command|help 5.0.0
command|info 2.8.13 [command-name...]
command|list 7.0.0 [FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern:p>]
config 2.0.0
config|get 2.0.0 parameter...
config|help 5.0.0
config|resetstat 2.0.0
config|rewrite 2.8.0
config|set 2.0.0 <parameter value>...
copy 6.2.0 source:k destination:k [DB destination-db:i] [REPLACE]
dbsize 1.0.0
debug 1.0.0
decr 1.0.0 key
decrby 1.0.0 key decrement:i
del 1.0.0 key...
delex 8.4.0 key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest:i | IFDNE ifdne-digest:i]
digest 8.4.0 key
discard 2.0.0
dump 2.6.0 key
echo 1.0.0 message
eval 2.6.0 script numkeys:i [key...] [arg...]
eval_ro 7.0.0 script numkeys:i [key...] [arg...]
evalsha 2.6.0 sha1 numkeys:i [key...] [arg...]
evalsha_ro 7.0.0 sha1 numkeys:i [key...] [arg...]
exec 1.2.0
exists 1.0.0 key...
expire 1.0.0 key seconds:i [NX | XX | GT | LT]
expireat 1.2.0 key unix-time-seconds:t [NX | XX | GT | LT]
expiretime 7.0.0 key
failover 6.2.0 [TO host port:i [FORCE]] [ABORT] [TIMEOUT milliseconds:i]
fcall 7.0.0 function numkeys:i [key...] [arg...]
fcall_ro 7.0.0 function numkeys:i [key...] [arg...]
flushall 1.0.0 [ASYNC | SYNC]
flushdb 1.0.0 [ASYNC | SYNC]
function 7.0.0
function|delete 7.0.0 library-name
function|dump 7.0.0
function|flush 7.0.0 [ASYNC | SYNC]
function|help 7.0.0
function|kill 7.0.0
function|list 7.0.0 [LIBRARYNAME library-name-pattern] [WITHCODE]
function|load 7.0.0 [REPLACE] function-code
function|restore 7.0.0 serialized-value [FLUSH | APPEND | REPLACE]
function|stats 7.0.0
geoadd 3.2.0 key [NX | XX] [CH] <longitude:d latitude:d member>...
geodist 3.2.0 key member1 member2 [M | KM | FT | MI]
geohash 3.2.0 key [member...]
geopos 3.2.0 key [member...]
georadius 3.2.0 key longitude:d latitude:d radius:d <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count:i [ANY]] [ASC | DESC] [STORE key | STOREDIST key]
georadius_ro 3.2.10 key longitude:d latitude:d radius:d <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count:i [ANY]] [ASC | DESC]
georadiusbymember 3.2.0 key member radius:d <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count:i [ANY]] [ASC | DESC] [STORE key | STOREDIST key]
georadiusbymember_ro 3.2.10 key member radius:d <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count:i [ANY]] [ASC | DESC]
geosearch 6.2.0 key <FROMMEMBER member | FROMLONLAT <longitude:d latitude:d>> <BYRADIUS radius:d <M | KM | FT | MI> | BYBOX width:d height:d <M | KM | FT | MI>> [ASC | DESC] [COUNT count:i [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
geosearchstore 6.2.0 destination:k source:k <FROMMEMBER member | FROMLONLAT <longitude:d latitude:d>> <BYRADIUS radius:d <M | KM | FT | MI> | BYBOX width:d height:d <M | KM | FT | MI>> [ASC | DESC] [COUNT count:i [ANY]] [STOREDIST]
get 1.0.0 key
getbit 2.2.0 key offset:i
getdel 6.2.0 key
getex 6.2.0 key [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | PERSIST]
getrange 2.4.0 key start:i end:i
getset 1.0.0 key value
hdel 2.0.0 key field...
hello 6.0.0 [protover:i [AUTH <username password>] [SETNAME clientname]]
hexists 2.0.0 key field
hexpire 7.4.0 key seconds:i [NX | XX | GT | LT] FIELDS <numfields:i field...>
hexpireat 7.4.0 key unix-time-seconds:t [NX | XX | GT | LT] FIELDS <numfields:i field...>
hexpiretime 7.4.0 key FIELDS <numfields:i field...>
hget 2.0.0 key field
hgetall 2.0.0 key
hgetdel 8.0.0 key FIELDS <numfields:i field...>
hgetex 8.0.0 key [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | PERSIST] FIELDS <numfields:i field...>
hincrby 2.0.0 key field increment:i
hincrbyfloat 2.6.0 key field increment:d
hkeys 2.0.0 key
hlen 2.0.0 key
hmget 2.0.0 key field...
hmset 2.0.0 key <field value>...
hotkeys 8.6.0
hotkeys|get 8.6.0
hotkeys|help 8.6.1
hotkeys|reset 8.6.0
hotkeys|start 8.6.0 METRICS <count:i [CPU] [NET]> [COUNT k:i] [DURATION seconds:i] [SAMPLE ratio:i] [SLOTS <count:i slot:i...>]
hotkeys|stop 8.6.0
hpersist 7.4.0 key FIELDS <numfields:i field...>
hpexpire 7.4.0 key milliseconds:i [NX | XX | GT | LT] FIELDS <numfields:i field...>
hpexpireat 7.4.0 key unix-time-milliseconds:t [NX | XX | GT | LT] FIELDS <numfields:i field...>
hpexpiretime 7.4.0 key FIELDS <numfields:i field...>
hpttl 7.4.0 key FIELDS <numfields:i field...>
hrandfield 6.2.0 key [count:i [WITHVALUES]]
hscan 2.8.0 key cursor:i [MATCH pattern:p] [COUNT count:i]
hset 2.0.0 key <field value>...
hsetex 8.0.0 key [FNX | FXX] [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | KEEPTTL] FIELDS <numfields:i <field value>...>
hsetnx 2.0.0 key field value
hstrlen 3.2.0 key field
httl 7.4.0 key FIELDS <numfields:i field...>
hvals 2.0.0 key
incr 1.0.0 key
incrby 1.0.0 key increment:i
incrbyfloat 2.6.0 key increment:d
increx 8.8.0 key [BYFLOAT float:d | BYINT integer:i] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | PERSIST] [ENX]
info 1.0.0 [section...]
json.arrappend 1.0.0 key path value...
json.arrindex 1.0.0 key path value [start:i [stop:i]]
json.arrinsert 1.0.0 key path index:i value...
json.arrlen 1.0.0 key [path]
json.arrpop 1.0.0 key [path [index:i]]
json.arrtrim 1.0.0 key path start:i stop:i
json.clear 2.0.0 key [path]
json.debug 1.0.0 <MEMORY key [path] | HELP>
json.del 1.0.0 key [path]
json.forget 1.0.0 key [path]
json.get 1.0.0 key [INDENT indent] [NEWLINE newline] [SPACE space] [path...]
json.merge 2.6.0 key path value
json.mget 1.0.0 key... path
json.mset 2.6.0 <key path value>...
json.numincrby 1.0.0 key path value:d
json.nummultby 1.0.0 key path value:d
json.numpowby 2.0.0 key path value:d
json.objkeys 1.0.0 key [path]
json.objlen 1.0.0 key [path]
json.resp 1.0.0 key [path]
json.set 1.0.0 key path value [NX | XX]
json.strappend 1.0.0 key [path] value
json.strlen 1.0.0 key [path]
json.toggle 2.0.0 key path
json.type 1.0.0 key [path]
keys 1.0.0 pattern:p
lastsave 1.0.0
latency 2.8.13
latency|doctor 2.8.13
latency|graph 2.8.13 event
latency|help 2.8.13
latency|histogram 7.0.0 [command...]
latency|history 2.8.13 event
latency|latest 2.8.13
latency|reset 2.8.13 [event...]
lcs 7.0.0 key1:k key2:k [LEN] [IDX] [MINMATCHLEN min-match-len:i] [WITHMATCHLEN]
lindex 1.0.0 key index:i
linsert 2.2.0 key <BEFORE | AFTER> pivot element
llen 1.0.0 key
lmove 6.2.0 source:k destination:k <LEFT | RIGHT> <LEFT | RIGHT>
lmpop 7.0.0 numkeys:i key... <LEFT | RIGHT> [COUNT count:i]
lolwut 5.0.0 [VERSION version:i]
lpop 1.0.0 key [count:i]
lpos 6.0.6 key element [RANK rank:i] [COUNT num-matches:i] [MAXLEN len:i]
lpush 1.0.0 key element...
lpushx 2.2.0 key element...
lrange 1.0.0 key start:i stop:i
lrem 1.0.0 key count:i element
lset 1.0.0 key index:i element
ltrim 1.0.0 key start:i stop:i
memory 4.0.0
memory|doctor 4.0.0
memory|help 4.0.0
memory|malloc-stats 4.0.0
memory|purge 4.0.0
memory|stats 4.0.0
memory|usage 4.0.0 key [SAMPLES count:i]
mget 1.0.0 key...
migrate 2.6.0 host port:i <key | ""> destination-db:i timeout:i [COPY] [REPLACE] [AUTH password | AUTH2 <username password>] [KEYS <key...>]
module 4.0.0
module|help 5.0.0
module|list 4.0.0
module|load 4.0.0 path [arg...]
module|loadex 7.0.0 path [<CONFIG <name value>>...] [ARGS args...]
module|unload 4.0.0 name
monitor 1.0.0
move 1.0.0 key db:i
mset 1.0.1 <key value>...
msetex 8.4.0 numkeys:i <key value>... [NX | XX] [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | KEEPTTL]
msetnx 1.0.1 <key value>...
multi 1.2.0
object 2.2.3
object|encoding 2.2.3 key
object|freq 4.0.0 key
object|help 6.2.0
object|idletime 2.2.3 key
object|refcount 2.2.3 key
persist 2.2.0 key
pexpire 2.6.0 key milliseconds:i [NX | XX | GT | LT]
pexpireat 2.6.0 key unix-time-milliseconds:t [NX | XX | GT | LT]
pexpiretime 7.0.0 key
pfadd 2.8.9 key [element...]
pfcount 2.8.9 key...
pfdebug 2.8.9 subcommand key
pfmerge 2.8.9 destkey:k [sourcekey:k...]
pfselftest 2.8.9
ping 1.0.0 [message]
psetex 2.6.0 key milliseconds:i value
psubscribe 2.0.0 pattern:p...
psync 2.8.0 replicationid offset:i
pttl 2.6.0 key
publish 2.0.0 channel message
pubsub 2.8.0
pubsub|channels 2.8.0 [pattern:p]
pubsub|help 6.2.0
pubsub|numpat 2.8.0
pubsub|numsub 2.8.0 [channel...]
pubsub|shardchannels 7.0.0 [pattern:p]
pubsub|shardnumsub 7.0.0 [shardchannel...]
punsubscribe 2.0.0 [pattern:p...]
quit 1.0.0
randomkey 1.0.0
readonly 3.0.0
readwrite 3.0.0
rename 1.0.0 key newkey:k
renamenx 1.0.0 key newkey:k
replconf 3.0.0
replicaof 5.0.0 <host port:i | NO ONE>
reset 6.2.0
restore 2.6.0 key ttl:i serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds:i] [FREQ frequency:i]
restore-asking 3.0.0 key ttl:i serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds:i] [FREQ frequency:i]
role 2.8.12
rpop 1.0.0 key [count:i]
rpoplpush 1.2.0 source:k destination:k
rpush 1.0.0 key element...
rpushx 2.2.0 key element...
sadd 1.0.0 key member...
save 1.0.0
scan 2.8.0 cursor:i [MATCH pattern:p] [COUNT count:i] [TYPE type]
scard 1.0.0 key
script 2.6.0
script|debug 3.2.0 <YES | SYNC | NO>
script|exists 2.6.0 sha1...
script|flush 2.6.0 [ASYNC | SYNC]
script|help 5.0.0
script|kill 2.6.0
script|load 2.6.0 script
sdiff 1.0.0 key...
sdiffstore 1.0.0 destination:k key...
select 1.0.0 index:i
set 1.0.0 key value [NX | XX] [GET] [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | KEEPTTL]
setbit 2.2.0 key offset:i value:i
setex 2.0.0 key seconds:i value
setnx 1.0.0 key value
setrange 2.2.0 key offset:i value
shutdown 1.0.0 [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]
sinter 1.0.0 key...
sintercard 7.0.0 numkeys:i key... [LIMIT limit:i]
sinterstore 1.0.0 destination:k key...
sismember 1.0.0 key member
slaveof 1.0.0 <host port:i | NO ONE>
slowlog 2.2.12
slowlog|get 2.2.12 [count:i]
slowlog|help 6.2.0
slowlog|len 2.2.12
slowlog|reset 2.2.12
smembers 1.0.0 key
smismember 6.2.0 key member...
smove 1.0.0 source:k destination:k member
sort 1.0.0 key [BY pattern:p] [LIMIT <offset:i count:i>] [<GET pattern:p>...] [ASC | DESC] [ALPHA] [STORE destination:k]
sort_ro 7.0.0 key [BY pattern:p] [LIMIT <offset:i count:i>] [<GET pattern:p>...] [ASC | DESC] [ALPHA]
spop 1.0.0 key [count:i]
spublish 7.0.0 shardchannel message
srandmember 1.0.0 key [count:i]
srem 1.0.0 key member...
sscan 2.8.0 key cursor:i [MATCH pattern:p] [COUNT count:i]
ssubscribe 7.0.0 shardchannel...
strlen 2.2.0 key
subscribe 2.0.0 channel...
substr 1.0.0 key start:i end:i
sunion 1.0.0 key...
sunionstore 1.0.0 destination:k key...
sunsubscribe 7.0.0 [shardchannel...]
swapdb 4.0.0 index1:i index2:i
sync 1.0.0
time 2.6.0
touch 3.2.1 key...
ttl 1.0.0 key
type 1.0.0 key
unlink 4.0.0 key...
unsubscribe 2.0.0 [channel...]
unwatch 2.2.0
wait 3.0.0 numreplicas:i timeout:i
waitaof 7.2.0 numlocal:i numreplicas:i timeout:i
watch 2.2.0 key...
xack 5.0.0 key group id...
xackdel 8.2.0 key group [KEEPREF | DELREF | ACKED] IDS <numids:i id...>
xadd 5.0.0 key [NOMKSTREAM] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count:i]] <* | id> <field value>...
xautoclaim 6.2.0 key group consumer min-idle-time start [COUNT count:i] [JUSTID]
xcfgset 8.6.0 key [IDMP-DURATION idmp-duration:i] [IDMP-MAXSIZE idmp-maxsize:i]
xclaim 5.0.0 key group consumer min-idle-time id... [IDLE ms:i] [TIME unix-time-milliseconds:t] [RETRYCOUNT count:i] [FORCE] [JUSTID] [LASTID lastid]
xdel 5.0.0 key id...
xdelex 8.2.0 key [KEEPREF | DELREF | ACKED] IDS <numids:i id...>
xgroup 5.0.0
xgroup|create 5.0.0 key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read:i]
xgroup|createconsumer 6.2.0 key group consumer
xgroup|delconsumer 5.0.0 key group consumer
xgroup|destroy 5.0.0 key group
xgroup|help 5.0.0
xgroup|setid 5.0.0 key group <id | $> [ENTRIESREAD entries-read:i]
xidmprecord 8.6.2 key pid iid stream-id
xinfo 5.0.0
xinfo|consumers 5.0.0 key group
xinfo|groups 5.0.0 key
xinfo|help 5.0.0
xinfo|stream 5.0.0 key [FULL [COUNT count:i]]
xlen 5.0.0 key
xnack 8.8.0 key group <SILENT | FAIL | FATAL> IDS <numids:i id...> [RETRYCOUNT count:i] [FORCE]
xpending 5.0.0 key group [[IDLE min-idle-time:i] start end count:i [consumer]]
xrange 5.0.0 key start end [COUNT count:i]
xread 5.0.0 [COUNT count:i] [BLOCK milliseconds:i] STREAMS <key... id...>
xreadgroup 5.0.0 GROUP <group consumer> [COUNT count:i] [BLOCK milliseconds:i] [NOACK] STREAMS <key... id...>
xrevrange 5.0.0 key end start [COUNT count:i]
xsetid 5.0.0 key last-id [ENTRIESADDED entries-added:i] [MAXDELETEDID max-deleted-id]
xtrim 5.0.0 key <<MAXLEN | MINID> [= | ~] threshold [LIMIT count:i]>
zadd 1.2.0 key [NX | XX] [GT | LT] [CH] [INCR] <score:d member>...
zcard 1.2.0 key
zcount 2.0.0 key min:d max:d
zdiff 6.2.0 numkeys:i key... [WITHSCORES]
zdiffstore 6.2.0 destination:k numkeys:i key...
zincrby 1.2.0 key increment:i member
zinter 6.2.0 numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]
zintercard 7.0.0 numkeys:i key... [LIMIT limit:i]
zinterstore 2.0.0 destination:k numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX>]
zlexcount 2.8.9 key min max
zmpop 7.0.0 numkeys:i key... <MIN | MAX> [COUNT count:i]
zmscore 6.2.0 key member...
zpopmax 5.0.0 key [count:i]
zpopmin 5.0.0 key [count:i]
zrandmember 6.2.0 key [count:i [WITHSCORES]]
zrange 1.2.0 key start stop [BYSCORE | BYLEX] [REV] [LIMIT <offset:i count:i>] [WITHSCORES]
zrangebylex 2.8.9 key min max [LIMIT <offset:i count:i>]
zrangebyscore 1.0.5 key min:d max:d [WITHSCORES] [LIMIT <offset:i count:i>]
zrangestore 6.2.0 dst:k src:k min max [BYSCORE | BYLEX] [REV] [LIMIT <offset:i count:i>]
zrank 2.0.0 key member [WITHSCORE]
zrem 1.2.0 key member...
zremrangebylex 2.8.9 key min max
zremrangebyrank 2.0.0 key start:i stop:i
zremrangebyscore 1.2.0 key min:d max:d
zrevrange 1.2.0 key start:i stop:i [WITHSCORES]
zrevrangebylex 2.8.9 key max min [LIMIT <offset:i count:i>]
zrevrangebyscore 2.2.0 key max:d min:d [WITHSCORES] [LIMIT <offset:i count:i>]
zrevrank 2.0.0 key member [WITHSCORE]
zscan 2.8.0 key cursor:i [MATCH pattern:p] [COUNT count:i]
zscore 1.2.0 key member
zunion 6.2.0 numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]
zunionstore 2.0.0 destination:k numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX>]
`;

/** The syntax of commands that have gained options, each from the version that is named. */
export const LATER_SYNTAX = `
bitop 8.2.0 <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey:k key...
client|kill 7.4.0 <ip:port | <[ID client-id:i] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | [ADDR ip:port] | [LADDR ip:port] | [SKIPME <YES | NO>] | [MAXAGE maxage:i]>...>
hscan 7.4.0 key cursor:i [MATCH pattern:p] [COUNT count:i] [NOVALUES]
set 8.4.0 key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest:i | IFDNE ifdne-digest:i] [GET] [EX seconds:i | PX milliseconds:i | EXAT unix-time-seconds:t | PXAT unix-time-milliseconds:t | KEEPTTL]
xadd 8.2.0 key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<<MAXLEN | MINID> [= | ~] threshold [LIMIT count:i]>] <* | id> <field value>...
xadd 8.6.0 key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP <pid iid>] [<<MAXLEN | MINID> [= | ~] threshold [LIMIT count:i]>] <* | id> <field value>...
xreadgroup 8.4.0 GROUP <group consumer> [COUNT count:i] [BLOCK milliseconds:i] [CLAIM min-idle-time:i] [NOACK] STREAMS <key... id...>
xtrim 8.2.0 key <<MAXLEN | MINID> [= | ~] threshold [LIMIT count:i] [KEEPREF | DELREF | ACKED]>
zinter 8.8.0 numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]
zinterstore 8.8.0 destination:k numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX | COUNT>]
zunion 8.8.0 numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]
zunionstore 8.8.0 destination:k numkeys:i key... [WEIGHTS weight:i...] [AGGREGATE <SUM | MIN | MAX | COUNT>]
`;
