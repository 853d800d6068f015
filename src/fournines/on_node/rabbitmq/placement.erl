%% Print where the queues are, as one JSON object. erl_call(1) evaluates this inside a broker that is ready.
%% "replicated" has one queue for each set of nodes with replicas. "unreplicated" has, for each node, one
%% durable classic queue with messages.
ready = rabbit_boot_state:get(),
Queues = ets:tab2list(rabbit_queue),
Label = fun(Q) ->
            {resource, Vhost, _, Name} = amqqueue:get_name(Q),
            <<Vhost/binary, " ", Name/binary>>
        end,
{Classic, Others} = lists:partition(fun(Q) -> amqqueue:get_type(Q) =:= rabbit_classic_queue end, Queues),
Running = rabbit_mnesia:cluster_nodes(running),
HasMessages = fun(Q) ->
                  amqqueue:is_durable(Q) andalso amqqueue:get_exclusive_owner(Q) =:= none
                  andalso lists:member(node(amqqueue:get_pid(Q)), Running)
                  andalso rabbit_amqqueue:info(Q, [messages]) =/= [{messages, 0}]
              end,
Rows = fun(Pairs) -> [#{nodes => Nodes, queue => Queue} || {Nodes, Queue} <- lists:ukeysort(1, Pairs)] end,
io:put_chars(rabbit_json:encode(#{
    replicated => Rows([{lists:sort(maps:get(nodes, amqqueue:get_type_state(Q), [])), Label(Q)}
                        || Q <- Others]),
    unreplicated => Rows([{[node(amqqueue:get_pid(Q))], Label(Q)} || Q <- Classic, HasMessages(Q)])})).
