%% Make a new quorum queue survive a power loss of all nodes. Erlang evaluates this when a clustered broker boots.
%% Ra syncs a queue's messages, but the records that the queue exists wait in the page cache for up to 30 s:
%% Mnesia's log, and Ra's directory of names. Without them the messages are dropped at the next start.
%% This process syncs both whenever they have changed.
Directories =
    fun () -> [Table || Table <- dets:all(), filename:basename(dets:info(Table, filename)) =:= "names.dets"] end,
SyncIfChanged =
    fun (Before) ->
            case {mnesia_dumper:get_log_writes(), [dets:info(Table, size) || Table <- Directories()]} of
                Before -> Before;
                Now ->
                    [ok = dets:sync(Table) || Table <- Directories()],
                    mnesia_recover:sync(),   % logs the pending commit records
                    ok = mnesia:sync_log(),
                    Now
            end
    end,
Watch =
    fun Watch(Before) ->
            timer:sleep(200),
            Watch(try SyncIfChanged(Before) catch _:_ -> not_running end)
    end,
spawn(fun () -> Watch(not_running) end).
