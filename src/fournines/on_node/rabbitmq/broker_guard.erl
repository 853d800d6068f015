%% The query of broker_guard.py, evaluated by erl_call(1). It prints the fields of Answer as one JSON object.
%% A booting RabbitMQ may only be queried for its boot state (see status.erl), so stack traces and connections
%% come from the VM.
Names = fun(Nodes) -> lists:join(", ", [io_lib:format("\"~s\"", [Node]) || Node <- Nodes]) end,
case rabbit_boot_state:get() of
    ready ->
        Ask = fun(Node, Module, Name, Arguments) -> rpc:call(Node, Module, Name, Arguments, 1000) end,
        Serving = [Node || Node <- nodes(), Ask(Node, rabbit_boot_state, get, []) =:= ready],
        Views = [{Node, Seen} || Node <- [node() | Serving],
                                 Seen <- [Ask(Node, mnesia, system_info, [running_db_nodes])], is_list(Seen)],
        Partitioned = [Node || {Node, Seen} <- Views,
                               Noted <- [Ask(Node, rabbit_node_monitor, partitions, [])], is_list(Noted),
                               Noted =/= [] orelse [node() | Serving] -- Seen =/= []],
        Joined = [Node || {Node, Seen} <- Views, 2 * length(Seen) > length(rabbit_nodes:all())],
        Disk = fun(Node, Name) -> Ask(Node, rabbit_disk_monitor, Name, []) end,
        Roomy = fun(Node) ->
                    {Free, Limit} = {Disk(Node, get_disk_free), Disk(Node, get_disk_free_limit)},
                    is_integer(Free) andalso is_integer(Limit) andalso Free >= 2 * Limit
                end,
        Short = [{Of, Node} || {{resource_limit, Of, Node}, _} <- rabbit_alarm:get_alarms()],
        Needed = case Short =:= [{disk, node()}] andalso lists:all(Roomy, Serving) of
                     true -> rabbit_disk_monitor:get_disk_free_limit();
                     false -> 0
                 end,
        HasMemory = fun(Node) -> Ask(Node, vm_memory_monitor, get_memory_use, [ratio]) < 0.75 end,
        Nothing = fun(Q) -> amqqueue:get_type(Q) =/= rabbit_classic_queue orelse amqqueue:qnode(Q) =/= node()
                            orelse rabbit_amqqueue:info(Q, [messages]) =:= [{messages, 0}] end,
        MemoryAlarm = Short =:= [{memory, node()}] andalso lists:all(HasMemory, Serving)
                      andalso lists:all(Nothing, rabbit_amqqueue:list()),
        io:format("{\"running\": ~b, \"members\": ~b, \"reached\": [~s], \"serving\": ~b, "
                  "\"in_minority\": ~b, \"partitioned\": [~s], \"disk_needed\": ~b, \"memory_alarm\": ~s, "
                  "\"in_maintenance\": ~s}",
                  [length(rabbit_mnesia:cluster_nodes(running)), length(rabbit_nodes:all()), Names(nodes()),
                   length(Serving), length(Serving -- Joined), Names(Partitioned), Needed, MemoryAlarm,
                   rabbit_maintenance:is_being_drained_local_read(node())]);
    State ->
        Calls = [{Module, Name} || Process <- erlang:processes(),
                                   {_, Stack} <- [erlang:process_info(Process, current_stacktrace)],
                                   {Module, Name, _, _} <- Stack],
        Syncing = [{rabbit_node_monitor, global_sync}, {global, set_lock_on_nodes}],
        Paused = [{rabbit_node_monitor, wait_for_cluster_recovery}],
        Loading = [{rabbit_table, wait}, {rabbit_table, wait1}],   % RabbitMQ 3.10 and 4.0
        Waits = fun(For) -> lists:any(fun(Call) -> lists:member(Call, For) end, Calls) end,
        {Theirs, _} = rpc:multicall(nodes(), erlang, nodes, [], 1000),
        Beyond = lists:usort(lists:append([Nodes || Nodes <- Theirs, is_list(Nodes)])),
        {States, _} = rpc:multicall(nodes(), rabbit_boot_state, get, [], 1000),
        Failed = case State =:= stopped andalso rabbit_prelaunch:get_stop_reason() of
                     {error, _} -> true;
                     _ -> false
                 end,
        io:format("{\"syncing\": ~s, \"paused\": ~s, \"loading\": ~s, \"failed\": ~s, "
                  "\"serving\": ~b, \"reached\": [~s], \"beyond\": [~s]}",
                  [Waits(Syncing), Waits(Paused), Waits(Loading), Failed,
                   length([ready || ready <- States]), Names(nodes()), Names(Beyond)])
end.
