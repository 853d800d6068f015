%% Tell channels about a quorum queue's new leader. Erlang evaluates this when a clustered broker boots.
%% A new leader notifies only the channels that have published to its queue. It does not know a channel that
%% first published during the election. That channel keeps sending to the lost leader and nacks every message
%% until that broker returns (rabbitmq-server pull request 9221; 3.10 has no fix). So when a queue's record
%% names a new leader, this hook sends the same notification to the local channels that use the queue.
%% A channel that waits for the lost broker may reply late. Each therefore gets its own process, which looks
%% up the leader after the reply.
Tell =
    fun (Channel, Moved) ->
            Used = (catch gen_server2:call(Channel, list_queue_states, infinity)),
            [gen_server2:cast(Channel, {queue_event, Name, {amqqueue:get_pid(Queue), {machine, leader_change}}})
             || is_list(Used), Name <- Used, is_map_key(Name, Moved), {ok, Queue} <- [rabbit_amqqueue:lookup(Name)],
                amqqueue:get_type(Queue) =:= rabbit_quorum_queue]
    end,
%% A lost broker led many queues, so changes within 100 ms are batched.
Listen =
    fun Listen(Moved) ->
            receive
                {mnesia_table_event, {write, rabbit_queue, New, [Old], _}} ->
                    case amqqueue:get_pid(New) =:= amqqueue:get_pid(Old) of
                        true -> Listen(Moved);
                        false ->
                            map_size(Moved) =:= 0 andalso erlang:send_after(100, self(), tell),
                            Listen(Moved#{amqqueue:get_name(New) => true})
                    end;
                tell ->
                    [spawn(fun () -> Tell(Channel, Moved) end) || Channel <- rabbit_channel:list_local()],
                    Listen(#{});
                {'DOWN', _, process, _, _} -> mnesia_has_stopped;
                _ -> Listen(Moved)
            end
    end,
Subscribe =
    fun () ->
            monitor(process, mnesia_subscr),
            {ok, _} = mnesia:subscribe({table, rabbit_queue, detailed}),
            Listen(#{})
    end,
%% A pause restarts Mnesia, which ends the subscription. A booting broker may only be queried for its boot
%% state; see status.erl.
Attend =
    fun Attend() ->
            case catch rabbit_boot_state:get() of
                ready -> {_, Alive} = spawn_monitor(Subscribe), receive {'DOWN', Alive, process, _, _} -> ended end;
                _ -> not_yet
            end,
            timer:sleep(500),
            Attend()
    end,
case init:get_argument(boot) of
    {ok, [["start_sasl"]]} -> spawn(Attend);
    _ -> not_the_broker
end.
