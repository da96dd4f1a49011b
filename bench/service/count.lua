-- Ends wrk after a number of successful responses. Arguments: that number, and JSON to post.
local left
local requests = {}
local sent = 0

function init(args)
  left = tonumber(args[1])
  if args[2] == nil then
    requests[1] = wrk.format()
    return
  end

  wrk.headers["Content-Type"] = "application/json"
  for id = 101, 1000 do
    table.insert(requests, wrk.format("POST", nil, nil, args[2]:format(id)))
  end
end

function request()
  sent = sent + 1
  return requests[sent % #requests + 1]
end

function response(status, _, body)
  if status >= 300 then
    io.stderr:write("The server answered ", status, ": ", body, "\n")
    os.exit(1)
  end

  left = left - 1
  if left == 0 then os.exit(0) end
end

function done()
  io.stderr:write("The server has stopped answering\n")
  os.exit(1)
end
