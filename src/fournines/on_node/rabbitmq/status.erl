%% Print the broker's status as one JSON object: {"state": "ready", ...}.
%% erl_call(1) evaluates this inside the broker in milliseconds, whereas rabbitmqctl starts an Erlang VM.
%% Until the broker is ready, only its boot state may be read. Most functions of RabbitMQ 3.10 load the
%% feature flags on first use, and doing so during the boot deadlocks it permanently.
%% Only local state is read. In RabbitMQ 4.0, rabbit_nodes:all_running and rabbit_amqqueue:list call every
%% member, and wait up to 10 s for one that is down. Only the active-passive broker uses Khepri, and it has no
%% other members.
case rabbit_boot_state:get() of
    ready ->
        {Running, AllQueues, Users, Permitted} =
            case ets:whereis(rabbit_user) of
                undefined -> {[node()], rabbit_amqqueue:list(), rabbit_db_user:get_all(),
                              [proplists:get_value(user, Row)
                               || Row <- rabbit_auth_backend_internal:list_permissions()]};
                _ -> {rabbit_mnesia:cluster_nodes(running), ets:tab2list(rabbit_queue), ets:tab2list(rabbit_user),
                      [element(2, element(2, Row)) || Row <- ets:tab2list(rabbit_user_permission)]}
            end,
        Members = rabbit_nodes:all(),
        Queues = [Q || Q <- AllQueues, amqqueue:get_type(Q) =:= rabbit_quorum_queue],
        Label = fun(Q) ->
                    {resource, Vhost, _, Name} = amqqueue:get_name(Q),
                    <<Vhost/binary, " ", Name/binary>>
                end,
        Replicas = fun(Q) -> maps:get(nodes, amqqueue:get_type_state(Q)) end,
        Local = fun(Q) -> element(1, amqqueue:get_pid(Q)) end,
        Desired = application:get_env(rabbit, quorum_cluster_size, 3),
        Incomplete = [Label(Q) || Q <- Queues, length(Replicas(Q)) < min(Desired, length(Members))],
        Unserved = fun(Q) ->
                       Serving = [State || Row <- ets:lookup(ra_state, Local(Q)), State <- [element(2, Row)],
                                           State =:= leader orelse State =:= follower],
                       Serving =:= [] andalso rabbit_amqqueue:exists(amqqueue:get_name(Q))
                   end,
        %% A queue exists before its replicas do, and a replica is neither leader nor follower during an
        %% election. Report only replicas that stay in such a state for a second.
        Silent = fun Poll(Qs, Again) ->
                     case lists:filter(Unserved, Qs) of
                         Left when Left =:= []; Again =:= 0 -> Left;
                         Left -> timer:sleep(100), Poll(Left, Again - 1)
                     end
                 end([Q || Q <- Queues, lists:member(node(), Replicas(Q))], 10),
        Led = [Q || Q <- Queues, element(2, amqqueue:get_pid(Q)) =:= node()],
        Digest = fun(Hash) -> binary:encode_hex(binary:part(crypto:hash(sha256, Hash), 0, 8)) end,
        Accounts = [{Name, Digest(internal_user:get_password_hash(User))}
                    || User <- Users, Name <- [internal_user:get_username(User)],
                       lists:member(Name, Permitted)],
        io:put_chars(rabbit_json:encode(#{
            state => ready, cluster => rabbit_nodes:cluster_name(), members => Members, running => Running,
            partitions => rabbit_node_monitor:partitions(),
            alarms => [iolist_to_binary(io_lib:format("~p", [Alarm])) || Alarm <- rabbit_alarm:get_alarms()],
            quorum_queues => length(Queues), leads => length(Led),
            incomplete => lists:sublist(lists:sort(Incomplete), 20),
            silent => lists:sublist(lists:sort(lists:map(Label, Silent)), 20),
            accounts => maps:from_list(Accounts),
            guest => rabbit_auth_backend_internal:exists(<<"guest">>)}));
    Other ->
        io:format("{\"state\": \"~s\"}", [Other])
end.
